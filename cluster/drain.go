package cluster

import (
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
)

// New commands are delayed while the node drains as the last of a cluster.

// delay calls execute after drainPoll, and then done if it has finished. It returns false, for its caller to return.
func delay(execute func() (finished bool), done func()) bool {
	time.AfterFunc(drainPoll, func() {
		if finished := execute(); finished {
			done()
		}
	})
	return false
}

// awaitDrained is the delay for callers that may block.
func (n *Node) awaitDrained() {
	for n.draining() {
		time.Sleep(drainPoll)
	}
}

// awaitKeyspace is awaitDrained for the commands on all keys.
func (n *Node) awaitKeyspace() *keyspace.Keyspace {
	n.awaitDrained()
	return n.keyspace
}

// drainPoll is how often a delayed command checks whether the node has drained.
const drainPoll = 10 * time.Millisecond

// draining is serial.Consensus.Draining. Ask after finding the store standalone, since it may become so at any time.
func (n *Node) draining() bool { return n.consensus.Draining(n.peers.Ring()) }
