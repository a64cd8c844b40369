package txn

import (
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// SerialNode stands in for the store in the dots of proposals. Committed proposals of a key form one chain, whichever
// nodes made them, so they share an actor. A proposal that is never committed then leaves no gap in a store's own dots.
const SerialNode causal.Node = 0x5e21a1 << 40

// SerialEntry returns the newest entry that proposals have left in an object's context, or the zero Entry.
func SerialEntry(o *object.Object) (newest causal.Entry) {
	if o == nil {
		return newest
	}
	for _, e := range o.Context {
		if e.Node == SerialNode && e.Time > newest.Time {
			newest = e
		}
	}
	return newest
}

// serialDot returns the dot of a proposed change to an object.
func (access *Access) serialDot(of *object.Object, now causal.Time) causal.Dot {
	last := SerialEntry(of)
	if last.Time == 0 {
		last.Actor = causal.Actor{Node: SerialNode, Birth: now}
	}
	// Other stores would refuse the times that a clock issues after it has been far ahead.
	drift := access.base.MaxDrift + time.Duration(access.base.ClockLag.Load())
	if now <= last.Time || (now.Milliseconds() > access.opts.Now && now.Wall().Sub(access.base.Now()) > drift) {
		access.fail(causal.ErrDrift)
	}
	return causal.Dot{Actor: last.Actor, Time: now}
}

// Proposal is a change of one key that no store has applied.
type Proposal struct {
	Key object.Key
	// Encoding is that of a delta if IsDelta is set, and otherwise that of the whole object.
	Encoding []byte
	IsDelta  bool
}

// Proposals returns the changes of a successful Run with Options.Propose.
func (r *Runner) Proposals() (list []Proposal) {
	for _, e := range r.access.writes {
		switch {
		case e.edit == nil:
		case r.access.proposesDelta(e):
			list = append(list, Proposal{Key: e.Key.Key, Encoding: e.edit.AppendDelta(nil, e.result), IsDelta: true})
		default:
			list = append(list, Proposal{Key: e.Key.Key, Encoding: object.Append(nil, e.result)})
		}
	}
	return list
}

// proposesDelta reports whether a change is a delta. A committed proposal must stay applicable, which rules out a delta
// of a tombstone, since that may be reaped, and a patch, since a concurrent write may replace its string.
func (access *Access) proposesDelta(e *entry) bool {
	large := e.result.Outline != nil || e.result.Size() > access.base.InlineBytes
	return large && e.current != nil && !e.current.Tombstone() && !e.edit.Patched()
}
