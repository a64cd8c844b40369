package coordinator

import (
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// A marked command may be given to several coordinators and takes effect once; package once has the rules. Here is what the coordinator of an
// attempt does, and claim.go what it does before that when it is not the first.

const (
	// rememberEffects is for how long a store knows which marked commands its changes came from: a client's command may be given to the next
	// coordinator until its own node has waited for the one before.
	rememberEffects = 10 * time.Second
	// rememberPromises is for how long it refuses the changes of attempts that were overtaken. Nodes that were stopped for longer are removed
	// from their connections, and what they send is too old.
	rememberPromises = 15 * time.Minute
)

// effect is what a marked command has done: its changes travel with it.
type effect struct {
	mark   dedup.Mark
	reply  []byte        // empty when it is too long to be sent along
	riders *dedup.Riders // nil for none; with them the mark may be the zero one
}

// longestReply is the length up to which a reply travels with the changes.
const longestReply = 16 << 10

// known is a reply, nil when it was not sent along.
func known(reply []byte) []byte {
	if len(reply) == 0 {
		return nil
	}
	return reply
}

// again reports whether other nodes were asked to run the command before.
func (c *Command) again() bool { return c.Mark.Marked() && c.Mark.Attempt > 0 }

// effect is what a replica is told of the command with a change.
func (o *op) effect(peer ring.NodeID, riders *dedup.Riders) effect {
	if !o.mark.Marked() || !o.b.c.Peers.SpeaksV20(string(peer)) {
		return effect{riders: riders}
	}
	return effect{o.mark, o.shortReply(), riders}
}

func (o *op) shortReply() []byte {
	if reply := o.command.Reply[o.replied:]; len(reply) <= longestReply {
		return reply
	}
	return nil
}

// mayBegin reports whether the command may run here: no later attempt was promised, and if it is the first its time is not over. Further attempts have
// asked the other stores, so they may take the time that it takes: on slow links all would be late.
func (o *op) mayBegin() bool {
	if !o.mark.Marked() {
		return true
	}
	if o.mark.Attempt == 0 && !o.command.Before.IsZero() && !time.Now().Before(o.command.Before) {
		return false
	}
	return o.b.c.once.Admits(o.mark)
}

// note notes that this store holds the effect of the command, unless its body was stopped.
func (o *op) note(access *engine.Access) {
	if o.mark.Marked() && access.Refused() == nil {
		o.b.c.once.Note(o.mark, o.shortReply(), access.Now())
		o.unshare(access)
	}
}
