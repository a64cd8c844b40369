package transport_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// preparing starts a node whose Events.Connecting makes one call to b, and then waits until its reply is taken.
func preparing(t *testing.T, n *memnet.Network) (*node, <-chan transport.Reply) {
	t.Helper()
	replies := make(chan transport.Reply)
	a := start(t, n, "a", func(o *transport.Options) {
		o.Events.Connecting = func(_ uint8, call func(uint8, []byte) transport.Reply) {
			replies <- call(7, []byte("first"))
		}
	})
	a.SetPeers([]transport.Peer{peerOf("b")})
	synctest.Wait()
	return a, replies
}

func TestAPeerIsUpOnlyAfterConnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		start(t, n, "b", nil)
		a, replies := preparing(t, n)
		if r := a.request("b", nil, 0); a.Up("b") || !errors.Is(r.Err, transport.ErrNotSent) {
			t.Errorf("the connection is in use: %v", r.Err)
		}
		if r := <-replies; string(r.Payload) != "first" {
			t.Errorf("reply %q %v", r.Payload, r.Err)
		}
		synctest.Wait()
		if !a.Up("b") {
			t.Error("b is not up")
		}
	})
}

func TestAResetEndsTheCallsOfConnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		start(t, n, "b", func(o *transport.Options) { o.Handler = handlerFunc(func(string, []*transport.Request) {}) })
		_, replies := preparing(t, n)
		n.CutBoth("a", "b", memnet.Reset)
		if r := <-replies; !errors.Is(r.Err, transport.ErrLost) {
			t.Errorf("the call ends with %v", r.Err)
		}
	})
}
