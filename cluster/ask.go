package cluster

import (
	"cmp"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/transport"
)

// NodeUser is the user of the requests that a node forwards on its own behalf. No ACL user has a space in its name.
const NodeUser = "kindred node"

// Question is a short request to all other nodes.
type Question struct {
	Commands []byte // in RESP
	User     string // as in Forward; "" for NodeUser
	// SkipsUnresponsive is set if a prompt result matters more than a complete one.
	SkipsUnresponsive bool
}

// Answer is the reply of a node to a Question.
type Answer struct {
	Node  string
	Reply []byte
}

// askTimeout bounds a short request, so that a frozen node delays a command only briefly until it is found to be down.
func (n *Node) askTimeout() time.Duration { return min(time.Second, n.peers.Settings().Timeout) }

// AskNode sends a request about its clients to another node. Request and reply are in RESP.
func (n *Node) AskNode(node string, request []byte) ([]byte, error) {
	return n.Forward(node, NodeUser, request, n.askTimeout())
}

// AskNodes sends a question to all other nodes. The result yields their answers as they arrive, and can be used once.
// It leaves out nodes that are down, run an older version, or do not answer in time.
func (n *Node) AskNodes(q Question) iter.Seq[Answer] {
	records := slices.DeleteFunc(slices.Clone(n.peers.Records()),
		func(r membership.Record) bool { return r.ID == n.peers.Self })
	answers := make(chan *Answer, len(records)) // nil for a node that is left out
	for _, r := range records {
		done := func(reply transport.Reply) { answers <- n.answerOf(string(r.ID), reply) }
		if q.SkipsUnresponsive {
			done = n.peers.UnlessUnresponsive(r.ID, done)
		}
		n.send(string(r.ID), cmp.Or(q.User, NodeUser), q.Commands, n.askTimeout(), done)
	}
	return func(yield func(Answer) bool) {
		for range records {
			if a := <-answers; a != nil && !yield(*a) {
				return
			}
		}
	}
}

func (n *Node) answerOf(node string, reply transport.Reply) *Answer {
	payload, err := peers.PayloadOf(reply)
	if err == nil {
		return &Answer{node, payload}
	}
	if !NotForwarded(err) && !errors.Is(err, peers.ErrUnresponsive) {
		n.logger.Warn("a node did not answer a command for all nodes", "peer", node, "error", err)
	}
	return nil
}
