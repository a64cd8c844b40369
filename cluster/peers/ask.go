package peers

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// Sleep waits for a while. It reports false when the node stops.
func (p *Peers) Sleep(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-p.Context().Done():
		return false
	}
}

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

// Marks reports whether the node can be reached and understands marked commands.
func (p *Peers) Marks(id string) bool { return p.Speaks(id, transport.VersionMarks) }

// MarksHints reports whether, besides, the hints that it gets and gives carry their marks.
func (p *Peers) MarksHints(id string) bool { return p.Speaks(id, transport.VersionHintMarks) }

// TakesRiders reports whether it understands objects that name several marked commands, and reservations.
func (p *Peers) TakesRiders(id string) bool { return p.Speaks(id, transport.VersionRiders) }

// KeepsBundles reports whether it keeps the changes of steps for other nodes.
func (p *Peers) KeepsBundles(id string) bool { return p.Speaks(id, transport.VersionBundles) }

// TakesPatches reports whether it understands changes of parts of strings.
func (p *Peers) TakesPatches(id string) bool { return p.Speaks(id, transport.VersionPatches) }

// AllMarkHints reports whether that holds for all nodes that can be reached.
func (p *Peers) AllMarkHints() bool { return p.markHints.Load() }
