package peers

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Sleep waits for d. It returns false if the node stops first.
func (p *Peers) Sleep(d time.Duration) bool { return throttle.Sleep(p.Context(), d) == nil }

// ErrUnreachable means that a node cannot be reached.
var ErrUnreachable = errors.New("the node cannot be reached")

// RetryInterval is how long a node waits before it repeats a request.
const RetryInterval = 100 * time.Millisecond

// ErrNotYet means that a primary does not know of a ring change yet, or still has writes in flight from before it.
var ErrNotYet = errors.New("not yet")

// Request sends a request to a peer and waits for the response.
func (p *Peers) Request(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration) ([]byte, error) {
	return p.AwaitReply(p.Send(id, kind, payload, timeout))
}

// BriefTimeout is for a request that a command sends to all nodes: half a timeout beyond the peer's round trip.
func (p *Peers) BriefTimeout(id ring.NodeID) time.Duration {
	half := p.Settings().Timeout / 2
	return half + min(half, p.Latency(string(id)))
}

// Send sends a request to a peer. The caller need not read the response.
func (p *Peers) Send(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration) <-chan transport.Reply {
	replies := make(chan transport.Reply, 1)
	p.Call(string(id), kind, payload, timeout, func(r transport.Reply) { replies <- r })
	return replies
}

// AwaitReply waits for the response to a Send.
func (p *Peers) AwaitReply(replies <-chan transport.Reply) ([]byte, error) {
	select {
	case r := <-replies:
		return PayloadOf(r)
	case <-p.Context().Done():
		return nil, coordinator.ErrClosed
	}
}

// PayloadOf returns the payload of a response, or the error that it reports.
func PayloadOf(r transport.Reply) ([]byte, error) {
	switch {
	case r.Err != nil:
		return nil, r.Err
	case r.Status != coordinator.StatusOK && string(r.Payload) == ErrNotYet.Error():
		return nil, ErrNotYet
	case r.Status != coordinator.StatusOK:
		return nil, errors.New(string(r.Payload))
	}
	return r.Payload, nil
}

// ErrBootstrapping means that this node cannot serve a request because its store is incomplete.
var ErrBootstrapping = errors.New("this node has lost its store and is bootstrapping")

// AllSpeakV20 reports whether all connected peers speak protocol version 20 or later.
func (p *Peers) AllSpeakV20() bool { return p.allV20.Load() }
