package coordinator

import (
	"errors"

	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// readRule says whether a command reads from R replicas before it runs.
type readRule uint8

const (
	readSkipped    readRule = iota
	readBestEffort          // the command also runs when the replicas do not answer in time
	readAwaited             // the command also runs when replicas refuse the read, as one that is bootstrapping does
	readRequired
)

// ruleFor decides whether a command reads first.
//
// A blind write, such as a plain SET, supersedes only what the local store holds. If the store lacks an acknowledged
// write, the two become concurrent. So a blind write skips the read only under a sloppy quorum, and only where the
// store is not suspected to be stale. It waits for the read when the write needs the same replicas anyway.
func ruleFor(mode Mode, choice quorum.Choice, fallbacks int, stale bool) readRule {
	switch {
	case mode&Read != 0:
		return readRequired
	case mode&Write == 0, choice.R <= 1, !stale && choice.Strict != quorum.Strict:
		return readSkipped
	case fallbacks == 0 && choice.W >= choice.R:
		return readAwaited
	default:
		return readBestEffort
	}
}

// noteReadError records why a replica gave no answer. If it was unreachable, an awaited read must succeed elsewhere.
func (o *op) noteReadError(err error) {
	unreachable := errors.Is(err, transport.ErrTimeout) || errors.Is(err, transport.ErrLost) ||
		errors.Is(err, transport.ErrNotSent)
	if unreachable && o.read.rule == readAwaited {
		o.read.rule = readRequired
	}
}

// mayBeStale reports whether the local store may lack acknowledged writes of the command's keys: this node was paused
// or cut off, or the slot's writes normally go through another node.
func (o *op) mayBeStale() bool {
	if o.b.behind || o.command.again() {
		return true
	}
	return o.b.step == nil && o.b.firstUp(o.primaries) != o.b.c.Self
}

// firstUp is the first of the nodes that is connected, or none.
func (b *batch) firstUp(nodes []ring.NodeID) ring.NodeID {
	for _, id := range nodes {
		if id == b.c.Self || b.isUp(id) {
			return id
		}
	}
	return ""
}
