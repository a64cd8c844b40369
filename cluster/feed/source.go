package feed

import (
	"math/rand/v2"
	"time"
)

const (
	// patience is how long a follower waits for an answer when there is no news.
	patience = 500 * time.Millisecond
	// lease is for how long changes are kept for followers after the latest question.
	lease = 10 * patience
	// keptChanges bounds the changes that are kept, keptBytes their names. A follower that lacks more has lost some.
	keptChanges = 1 << 17
	keptBytes   = 16 << 20
	// mostChanges and mostBytes bound an answer. The rest goes with the next.
	mostChanges = 1 << 14
	mostBytes   = 1 << 20
	// A change that is not urgent waits for an answer that is sent anyway: for up to deferInterval, and while such
	// changes come to less than maxDeferred bytes, with changeOverhead for each.
	deferInterval  = 20 * time.Millisecond
	maxDeferred    = 64 << 10
	changeOverhead = 16
)

// source is what has changed in this node's store lately. It belongs to the service's mu.
type source struct {
	at      position
	changes []Change // the latest; none while nobody follows
	bytes   int      // of their names
	until   time.Time
	waiting []waiting
	// urgent is the number of the latest change that followers are to get at once; deferred is the bytes of later ones.
	urgent   uint64
	deferred int
}

// waiting is a follower's question that waits for news.
type waiting struct {
	knows position
	reply func([]byte)
	asked time.Time
}

func newSource() source { return source{at: position{rand.Uint64() | 1, 1}} }

// note takes changes, and returns the answers that are due for them.
func (o *source) note(changes []Change, urgent bool) (answers []func()) {
	for _, c := range changes {
		o.bytes += len(c.Name)
		o.deferred += len(c.Name) + changeOverhead
	}
	o.at.last += uint64(len(changes))
	o.changes = append(o.changes, changes...)
	if over := len(o.changes) - keptChanges; over > keptChanges || o.bytes > keptBytes {
		o.trim(max(over, 0))
	}
	if !urgent && o.deferred < maxDeferred {
		return nil
	}
	return o.due()
}

// trim lets go of the oldest changes: so many, and more while their names take too much.
func (o *source) trim(n int) {
	kept := 0
	for i, c := range o.changes {
		if i < n || o.bytes > keptBytes/2 {
			o.bytes -= len(c.Name)
			kept = i + 1
		}
	}
	o.changes = append(o.changes[:0], o.changes[kept:]...)
	clear(o.changes[len(o.changes):cap(o.changes)])
}

// empty has all followers lose track: everything has changed.
func (o *source) empty() []func() {
	*o = source{at: position{rand.Uint64() | 1, 1}, until: o.until, waiting: o.waiting}
	return o.due()
}

// ask answers a follower, now or when there is news.
func (o *source) ask(knows position, now time.Time, reply func([]byte)) (answers []func()) {
	if knows.run == o.at.run && o.urgent <= knows.last && knows.last <= o.at.last {
		o.waiting = append(o.waiting, waiting{knows, reply, now})
		return nil
	}
	return []func(){o.answer(knows, reply)}
}

// due are the answers to followers that wait, now that there is news.
func (o *source) due() (answers []func()) {
	o.urgent, o.deferred = o.at.last, 0
	for _, w := range o.waiting {
		answers = append(answers, o.answer(w.knows, w.reply))
	}
	o.waiting = nil
	return answers
}

// late are the answers to followers that have waited long enough.
func (o *source) late(now time.Time) (answers []func()) {
	for len(o.waiting) > 0 && now.Sub(o.waiting[0].asked) >= patience {
		answers = append(answers, o.answer(o.waiting[0].knows, o.waiting[0].reply))
		o.waiting = o.waiting[1:]
	}
	return answers
}

func (o *source) answer(knows position, reply func([]byte)) func() {
	n := news{position: o.at}
	lacks := o.at.last - knows.last
	switch {
	case knows == position{}: // it begins here
	case knows.run != o.at.run || lacks > uint64(len(o.changes)):
		n.lost = true
	default:
		n.changes = o.changes[len(o.changes)-int(lacks):]
		bytes := 0
		for i := range n.changes {
			if bytes += len(n.changes[i].Name); i == mostChanges || bytes > mostBytes && i > 0 {
				n.last = knows.last + uint64(i)
				n.changes = n.changes[:i]
				break
			}
		}
	}
	payload := appendNews(nil, n)
	return func() { reply(payload) }
}
