package peers

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Sleep waits for a while. It reports false when the node stops.
func (p *Peers) Sleep(d time.Duration) bool { return throttle.Sleep(p.Context(), d) == nil }

// ErrAway says that a node cannot be reached.
var ErrAway = errors.New("the node cannot be reached")

// FillPause is how long a node waits before it asks again.
const FillPause = 100 * time.Millisecond

// ErrNotYet says that a primary does not know of the change, or has writes under way from before it did.
var ErrNotYet = errors.New("not yet")

// Ask sends a request to a peer and waits for the answer.
func (p *Peers) Ask(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration) ([]byte, error) {
	return p.Answer(p.Send(id, kind, payload, timeout))
}

// Send sends a request to a peer. The answer may be left unread.
func (p *Peers) Send(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration) <-chan transport.Reply {
	replies := make(chan transport.Reply, 1)
	p.Call(string(id), kind, payload, timeout, func(r transport.Reply) { replies <- r })
	return replies
}

// Answer waits for the answer to a request.
func (p *Peers) Answer(replies <-chan transport.Reply) ([]byte, error) {
	select {
	case r := <-replies:
		switch {
		case r.Err != nil:
			return nil, r.Err
		case r.Status != coordinator.StatusOK && string(r.Payload) == ErrNotYet.Error():
			return nil, ErrNotYet
		case r.Status != coordinator.StatusOK:
			return nil, errors.New(string(r.Payload))
		}
		return r.Payload, nil
	case <-p.Context().Done():
		return nil, coordinator.ErrClosed
	}
}

// ErrLacks says that this node cannot tell what there is.
var ErrLacks = errors.New("this node has lost its store and is being filled again")

// AllSpeakV20 reports whether all connected peers speak protocol version 20 or later.
func (p *Peers) AllSpeakV20() bool { return p.allV20.Load() }
