package antientropy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// errPeerGone means that a request to a peer failed.
var errPeerGone = errors.New("the peer does not answer")

// call sends a request to a peer and waits for the response. The bytes of both are charged to the throttle.
func (r *Repairer) call(ctx context.Context, to ring.NodeID, kind uint8, request []byte) ([]byte, error) {
	timeout := Timeout(kind, r.o.Settings().Timeout) + transport.TransferTime(len(request))
	replies := make(chan transport.Reply, 1)
	r.o.Peers.Call(string(to), kind, request, timeout, func(reply transport.Reply) { replies <- reply })
	select {
	case reply := <-replies:
		r.spend(len(request) + len(reply.Payload) + frameOverhead)
		switch {
		case reply.Err != nil:
			return nil, fmt.Errorf("%w: %w", errPeerGone, reply.Err)
		case reply.Status == StatusOK:
			return reply.Payload, nil
		case string(reply.Payload) == ErrNotShared.Error():
			return nil, ErrNotShared
		default:
			return nil, errors.New(string(reply.Payload))
		}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// frameOverhead approximates the framing bytes of a request and its response.
const frameOverhead = 60

func (r *Repairer) spend(n int) {
	r.stats.bytes.Add(uint64(n))
	r.limiter.Spend(n)
}

// Timeout returns how long a request of any kind may take. Comparisons read much, and holds and polls wait for syncs.
func Timeout(kind uint8, usual time.Duration) time.Duration {
	if Handles(kind) && (kind < kindObjects || kind == kindHold || kind == kindAgree) {
		return 5 * usual
	}
	return usual
}
