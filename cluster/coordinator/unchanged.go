package coordinator

import (
	"cmp"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// A read, or a write that changes nothing, has nothing to replicate. But a retry must not run it again once a later
// write of its pipeline has taken effect: a GET would see the SET that follows it, and a DEL would undo it. So the next
// write of the key piggybacks its request id and reply. If a retry finds only that write, the command fails.

// Replicas keep replies in memory for up to twice rememberEffects, so those above freeReply bytes are rate-limited.
const freeReply, passedOnPerSecond = 16, 512 << 10

// passOnReplies gives the effects of the batch's commands without changes to the next writes of their keys.
func (b *batch) passOnReplies() {
	first := 0
	for first < len(b.ops) && !b.ops[first].hasOnlyReply() {
		first++
	}
	if first >= len(b.ops)-1 {
		return
	}
	nextChange, written := map[object.Key]int{}, Overwritten{}
	for i := len(b.ops) - 1; i >= first; i-- {
		o := &b.ops[i]
		for j := range o.Changes {
			nextChange[o.Changes[j].Key] = i
		}
		if o.hasOnlyReply() && written.Affects(o.command) && b.c.mayPassOn(len(o.dedup.reply)) {
			o.passOnReply(nextChange)
		}
		written.Add(o.command, b.settings.Quorum)
	}
}

// passOnReply takes the positions in the batch of the next changes. If the writes that follow have none, only this
// store records them, and so it records the op too.
func (o *op) passOnReply(nextChange map[object.Key]int) {
	b, next := o.b, len(o.b.ops)
	for key := range o.Keys {
		next = min(next, cmp.Or(nextChange[key], next))
	}
	if next < len(b.ops) {
		to := &b.ops[next].dedup
		to.preceding = append(to.preceding, dedup.Effect{ID: o.reqID, Reply: o.dedup.reply})
	} else if o.command.Mode&Write == 0 {
		b.c.replica.requestIDs.Record(o.reqID, o.dedup.reply, o.dedup.ranAt)
	}
}

func (o *op) hasOnlyReply() bool {
	return len(o.Changes) == 0 && len(o.dedup.reply) > 0 && !o.finished()
}

func (c *Coordinator) mayPassOn(bytes int) bool {
	if bytes <= freeReply {
		return true
	}
	if c.replyBudget.Owed() >= time.Second {
		return false
	}
	c.replyBudget.Spend(bytes)
	return true
}

// withPreceding adds the effects from passOnReplies to the piggyback, which may be nil, of the op's first change.
func (o *op) withPreceding(key object.Key, p *dedup.Piggyback) *dedup.Piggyback {
	switch {
	case o.dedup.preceding == nil || key != o.Changes[0].Key:
		return p
	case p == nil:
		return &dedup.Piggyback{Effects: o.dedup.preceding}
	}
	return &dedup.Piggyback{After: p.After, Effects: slices.Concat(p.Effects, o.dedup.preceding)}
}

// Overwritten holds the keys that the later commands of a pipeline have written.
type Overwritten map[object.Key]bool

// Add adds the keys of a write. One with W=1 does not count, since it may even run twice.
func (o Overwritten) Add(c *Command, usual ring.Quorum) {
	if c.Mode&Write != 0 && c.Quorum.Or(usual).W > 1 {
		for key := range c.Keys {
			o[key] = true
		}
	}
}

// Affects reports whether a command reads any of the keys.
func (o Overwritten) Affects(c *Command) bool {
	for key := range c.Keys {
		if c.Mode&Read != 0 && o[key] {
			return true
		}
	}
	return false
}

// withoutOvertaken fails those of the commands to run that precede an adopted write of their keys.
func (l *prepare) withoutOvertaken(run []*Command) []*Command {
	later, overtaken := Overwritten{}, map[*Command]bool{}
	for _, command := range slices.Backward(l.commands) {
		if command.tookEffect {
			later.Add(command, l.settings.Quorum)
		} else if later.Affects(command) {
			command.Err, overtaken[command] = ErrNoQuorum, true
		}
	}
	return slices.DeleteFunc(run, func(c *Command) bool { return overtaken[c] })
}
