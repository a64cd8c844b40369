package serial

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A request costs several times as much as a command. So the commands that an event loop reads in one round share a
// request to each leader. A leader never lets such a request wait for a slot, which would delay unrelated clients: it
// refuses it, and each client's commands are sent again on their own.

// submission is commands that end together.
type submission struct {
	commands []*coordinator.Command
	left     atomic.Int32 // its parts that have not ended, and one while more may follow
	done     func()
}

func (u *submission) endPart() {
	if u.left.Add(-1) == 0 {
		u.done()
	}
}

// share is a submission's part of a delivery: the commands after the share before, up to end.
type share struct {
	of  *submission
	end int
}

// A request takes no more submissions beyond these limits.
const maxSharedCommands, maxSharedBytes = 256, 32 << 10

// sharing is what commands have in common that share a request.
type sharing struct {
	quorum ring.Quorum
	by     uint64
	writes bool
	only   *submission // set if it shares with no other
}

func sharingOf(u *submission) sharing {
	first := u.commands[0]
	how := sharing{quorum: first.Quorum, by: first.By, writes: writes(u.commands)}
	if first.Mode&coordinator.Replay != 0 || !first.Before.IsZero() ||
		(&request{commands: u.commands}).size() > maxSharedBytes {
		how.only = u
	}
	return how
}

// openDelivery is a delivery that may take more commands.
type openDelivery struct {
	*delivery
	sharing
	bytes int
}

func (o *openDelivery) latest() *share { return &o.shares[len(o.shares)-1] }

func (o *openDelivery) takes(how sharing, now time.Time) bool {
	return o.sharing == how && len(o.commands) < maxSharedCommands && o.bytes < maxSharedBytes &&
		!o.group.isContended(now)
}

// sendSubmitted sends the waiting submissions.
func (s *Service) sendSubmitted() {
	if rest := s.submitted.consume(s.sendRuns); len(rest) > 0 {
		s.resume(func() { s.submitted.consumeAll(rest, s.sendRuns) })
	}
}

func (s *Service) sendRuns(all []*submission) { s.sendCommands(request{op: opRun}, time.Now(), all...) }

// sendCommands sends each group's leader its commands, in requests like q.
func (s *Service) sendCommands(q request, began time.Time, all ...*submission) {
	v, open, deliveries := s.view.Load(), map[*group]*openDelivery{}, make([]*delivery, 0, 8)
	for _, u := range all {
		how := sharingOf(u)
		for _, c := range u.commands {
			g := v.groupOf(c.Slot)
			o := open[g]
			if o == nil || o.latest().of != u {
				if o == nil || !o.takes(how, began) {
					d := &delivery{s: s, request: q, done: (*delivery).endShares, began: began, group: g}
					d.commands, d.by = make([]*coordinator.Command, 0, usualCommands), how.by
					o, deliveries = &openDelivery{delivery: d, sharing: how}, append(deliveries, d)
					open[g] = o
				}
				o.shares = append(o.shares, share{of: u})
				u.left.Add(1)
			}
			o.commands, o.bytes = append(o.commands, c), o.bytes+c.Size()
			o.latest().end = len(o.commands)
		}
	}
	for _, d := range deliveries {
		d.slots, d.quorum = slotsOfCommands(d.commands), s.quorumOf(d.commands[0].Quorum, writes(d.commands))
		if !d.retry {
			d.joined = len(d.shares) - 1
		}
		d.start()
	}
	for _, u := range all {
		if u.left.Add(-1) == 0 {
			s.resume(u.done)
		}
	}
}

// usualCommands is the number of a request's commands for which memory is reserved.
const usualCommands = 4

func newSubmission(commands []*coordinator.Command, done func()) *submission {
	u := &submission{commands: commands, done: done}
	u.left.Store(1)
	return u
}

// endShares passes on the outcomes of a delivery's commands.
func (d *delivery) endShares() {
	if d.err == nil && d.response.status == statusConflict {
		d.sendApart()
		return
	}
	d.readOutcomes()
	if d.late != nil && d.err == nil && slices.ContainsFunc(d.commands, lacksReply) {
		d.s.resume(d.awaitReplies)
		return
	}
	for _, part := range d.shares {
		part.of.endPart()
	}
}

func lacksReply(c *coordinator.Command) bool { return errors.Is(c.Err, coordinator.ErrIndeterminate) }

// awaitReplies ends a delivery whose result lacks long replies. The leader that has run it may only be slow. A short
// answer is not what the result has left out.
func (d *delivery) awaitReplies() {
	if r := <-d.late; r.status == statusOK && len(r.payload) > longResult {
		d.response = r
		resetOutcomes(d.commands)
	} else {
		d.response.payload = nil // it has been read
	}
	d.late = nil
	d.endShares()
}

// sendApart sends each share of a refused request on its own. For a while, no more are combined for its group.
func (d *delivery) sendApart() {
	until := time.Now().Add(silentTicks * d.s.tick())
	d.group.contended.Store(&until)
	resetOutcomes(d.commands)
	start := 0
	for _, part := range d.shares {
		d.s.sendCommands(request{op: opRun}, d.began, newSubmission(d.commands[start:part.end], part.of.endPart))
		start = part.end
	}
}

func (g *group) isContended(now time.Time) bool {
	until := g.contended.Load()
	return until != nil && now.Before(*until)
}

// separable reports whether a request has the commands of several clients, which its origin can still send apart.
func (q *request) separable() bool {
	return q.joined > 0 && (!q.retry || mutant.Breaks("separates-retry"))
}
