package region

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/throttle"
)

// A node of another region sends all commands for this home to one node here. If that one is not fit to run them, it
// declines them, and the sender tries the next.

var (
	errDeclined = errors.New("the node has declined the request")
	errMinority = errors.New("this node reaches no majority of its region")
)

// drainTime is enough for running commands to end, and for a round trip to any region.
const drainTime = time.Second

// homeState is what Drain needs.
type homeState struct {
	draining atomic.Bool
	usedAt   atomic.Int64 // when another region last sent commands, in Unix nanoseconds
}

// Drain has other regions send their commands to other nodes, before this one stops.
func (s *Service) Drain(ctx context.Context) {
	s.home.draining.Store(true)
	if time.Since(time.Unix(0, s.home.usedAt.Load())) < idleLimit {
		_ = throttle.Sleep(ctx, drainTime) // the node stops in any case
	}
}

func (s *Service) fitForCommands() bool {
	p := s.o.Peers
	return !s.home.draining.Load() && p.IsHealthy(p.Self) && s.majority(p.IsHealthy) && s.o.Serving() == nil
}

// majority reports whether a condition holds for most members.
func (s *Service) majority(holds func(ring.NodeID) bool) bool {
	lead := 0
	for _, n := range s.o.Peers.Ring().Nodes() {
		switch {
		case n.Gone() || n.State == ring.Joining:
		case holds(n.ID):
			lead++
		default:
			lead--
		}
	}
	return lead > 0
}

// decline answers a request, and discards those behind it. Closing the connection at once could destroy the answer.
func decline(c *conn[request]) error {
	err := c.encoder.Encode(&response{End: true, Declined: true})
	for err == nil {
		_, err = c.receive(silenceLimit)
	}
	return err
}
