package antientropy

import (
	"fmt"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/throttle"
)

// peer is the repair state of another node, guarded by the Repairer's mutex.
type peer struct {
	touched   engine.SlotSet
	touchedAt time.Time // when slots were first touched since the last exchange of them; zero when none are

	// missedAt is when it may last have missed a write, or zero once all touched slots have been exchanged.
	missedAt time.Time
	// rejects means that it has refused keys for clock drift. missedAt then stays, until an exchange of all slots
	// finds none.
	rejects bool
	// ahead means that it may have writes that this node has missed, until all touched slots have been exchanged.
	ahead bool

	// waiting is when an exchange that may wait for hints became pending, or zero.
	waiting time.Time

	// skippedAt is when buckets were first skipped since the last thorough exchange, or zero.
	skippedAt time.Time

	lastRound time.Time // the end of the last exchange of all shared slots
	tried     time.Time // the start of the last periodic exchange
	retryAt   time.Time // no exchange starts earlier
	retry     throttle.Backoff
	failures  uint64
	lastError string
}

// touch marks slots for an exchange. nil means all slots.
func (p *peer) touch(slots *engine.SlotSet) {
	if slots == nil {
		p.touched = *allSlots()
	} else {
		unite(&p.touched, slots)
	}
	if p.touchedAt.IsZero() && !isEmpty(&p.touched) {
		p.touchedAt = time.Now()
		if p.waiting.IsZero() {
			p.waiting = p.touchedAt
		}
	}
}

// take returns and clears the touched slots in set. Slots touched later get another exchange.
func (p *peer) take(set *engine.SlotSet) *engine.SlotSet {
	taken, _ := intersect(&p.touched, set)
	p.touched = *p.touched.Without(set)
	if isEmpty(&p.touched) {
		p.touchedAt = time.Time{}
	}
	return taken
}

// resetBackoff allows the next exchange to start at once.
func (p *peer) resetBackoff() {
	p.retry.Reset()
	p.retryAt = time.Time{}
}

// overdue reports whether buckets have been skipped for so long that the next exchange must be thorough.
func (p *peer) overdue() bool {
	return !p.skippedAt.IsZero() && time.Since(p.skippedAt) >= maxSkipTime
}

// unproductiveDutyCycle limits unproductive exchanges to about 5% of a CPU. Large slots under continuous writes would
// otherwise cost much more.
var unproductiveDutyCycle = throttle.DutyCycle{RestRatio: 20, MaxRest: retryMax}

// succeed records a finished exchange. Skipped slots are rescheduled, and an unproductive exchange delays the next one
// in proportion to its cost.
func (p *peer) succeed(j *job) {
	p.resetBackoff()
	p.lastError, p.waiting = "", time.Time{}
	if j.refused > 0 { // no reason to back off: other keys are repaired, and these fail until their time has come
		p.lastError = fmt.Sprintf("keys not repaired because their time is beyond max-clock-drift: %d", j.refused)
	}
	if j.thorough {
		p.skippedAt = time.Time{}
	}
	if !isEmpty(j.skipped) {
		p.touch(j.skipped)
		if p.skippedAt.IsZero() {
			p.skippedAt = time.Now()
		}
		p.retryAt = time.Now().Add(skipPause)
	}
	p.rejects = j.rejected || (p.rejects && !j.whole)
	if isEmpty(&p.touched) {
		p.ahead = false
		if !p.rejects {
			p.missedAt = time.Time{}
		}
	}
	if rest := time.Now().Add(unproductiveDutyCycle.RestAfter(j.busy)); !j.productive && rest.After(p.retryAt) {
		p.retryAt = rest
	}
}

// fail records a failed exchange and backs off.
func (p *peer) fail(err error) {
	p.failures++
	p.lastError = err.Error()
	p.retryAt = time.Now().Add(p.retry.Record(err))
}
