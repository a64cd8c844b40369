package transport_test

import (
	"errors"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// preempted is a network whose listeners let all other goroutines run before they close.
type preempted struct{ transport.Network }

func (n preempted) Listen(address string) (net.Listener, error) {
	l, err := n.Network.Listen(address)
	return preemptedListener{l}, err
}

type preemptedListener struct{ net.Listener }

func (l preemptedListener) Close() error {
	for range 100_000 {
		runtime.Gosched()
	}
	return l.Listener.Close()
}

// TestCloseHidesFailedCalls checks that a stopping node does not report the failure of its own calls to a peer, which
// would pass that on to its client instead of trying another node.
func TestCloseHidesFailedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests, replies := make(chan *transport.Request, 1), make(chan transport.Reply, 1)
		a, b := connected(t, memnet.New(), func(o *transport.Options) {
			o.Handler = handlerFunc(func(string, []*transport.Request) {})
		}, func(o *transport.Options) {
			o.Network = preempted{o.Network}
			o.Handler = handlerFunc(func(_ string, batch []*transport.Request) { requests <- batch[0] })
		})
		b.SetPeers([]transport.Peer{peerOf("a")})
		synctest.Wait()
		a.Call("b", 1, nil, time.Hour, func(r transport.Reply) { replies <- r })
		forwarded := <-requests
		b.Call("a", 1, nil, time.Hour, func(transport.Reply) { forwarded.Respond(0, []byte("no quorum")) })
		b.Close()
		if r := <-replies; !errors.Is(r.Err, transport.ErrLost) {
			t.Errorf("the peer got %q, %v", r.Payload, r.Err)
		}
	})
}
