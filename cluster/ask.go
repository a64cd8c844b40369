package cluster

import (
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
)

// NodeUser is the user of the requests that a node forwards on its own behalf. No ACL user has a space in its name.
const NodeUser = "kindred node"

// askTimeout bounds AskNode, so that a frozen node delays a command only briefly until it is found to be down.
const askTimeout = time.Second

// Answer is the reply of a node to AskNodes.
type Answer struct {
	Node  string
	Reply []byte
}

// AskNode sends a request about its clients to another node. Request and reply are in RESP.
func (n *Node) AskNode(node string, request []byte) ([]byte, error) {
	return n.send(node, transport.VersionClusterAdmin, NodeUser, request, min(askTimeout, n.peers.Settings().Timeout))
}

// AskNodes is AskNode for all other nodes, in parallel. It leaves out nodes that are down, run an older version, or
// do not answer in time.
func (n *Node) AskNodes(request []byte) (answers []Answer) {
	var (
		asked sync.WaitGroup
		mu    sync.Mutex // guards answers
	)
	for _, r := range n.peers.Records() {
		if r.ID == n.peers.Self {
			continue
		}
		asked.Go(func() {
			reply, err := n.AskNode(string(r.ID), request)
			switch {
			case err == nil:
				mu.Lock()
				defer mu.Unlock()
				answers = append(answers, Answer{string(r.ID), reply})
			case !NotForwarded(err):
				n.logger.Warn("a node did not answer a CLIENT command", "peer", string(r.ID), "error", err)
			}
		})
	}
	asked.Wait()
	return answers
}
