package peers

import (
	"errors"
	"fmt"
	"sync"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// Peers refuse a second process with the id of a node that answers them (transport/duplicate.go), and tell both. The process that most others
// refuse stops: what it says of itself by gossip would go on to contradict the other. Most and not all, nor any: a peer that the
// first could not reach for a moment may have taken the second.

// ErrDuplicate says that another process uses this node's id.
var ErrDuplicate = errors.New("the node id is in use")

// refusers are the peers that refuse this process for another one with its id.
type refusers struct {
	mu  sync.Mutex // guards all
	all map[string]bool
}

// Taken notes that a peer has another process with this node's id.
func (g *Guard) Taken(peer, two string) {
	others := 0
	for _, r := range g.peers.Records() {
		if r.ID != g.peers.Self && r.State != ring.Removed {
			others++
		}
	}
	g.refusers.mu.Lock()
	if g.refusers.all == nil {
		g.refusers.all = map[string]bool{}
	}
	g.refusers.all[peer] = true
	refusing := len(g.refusers.all)
	g.refusers.mu.Unlock()
	if 2*refusing > others && g.duplicate != nil {
		g.duplicate(fmt.Errorf("%w: %s. The other nodes keep to the first, which answers them. Stop it if this one is to take its place; "+
			"a node of its own needs an empty directory and no node-id", ErrDuplicate, two))
	}
}

// Accepted notes that a peer takes this process for the node.
func (g *Guard) Accepted(peer string) {
	g.refusers.mu.Lock()
	defer g.refusers.mu.Unlock()
	delete(g.refusers.all, peer)
}

// TellDuplicate tells a peer of the second process that was refused under its id.
func (g *Guard) TellDuplicate(peer, two string) {
	g.peers.Call(peer, KindDuplicate, []byte(two), 0, func(transport.Reply) {})
}

// ServeDuplicate takes that.
func (g *Guard) ServeDuplicate(request *transport.Request) []byte {
	g.logger.Error("a peer has refused another process with this node's id", "peer", request.From, "detail", string(request.Payload))
	return nil
}
