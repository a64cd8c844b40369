package transport_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// All times in this file are fake.

func TestPeersConnectOverASlowLink(t *testing.T) {
	for _, millis := range []time.Duration{900, 1100, 1500, 2500, 3900} {
		for _, secret := range []string{secret, ""} {
			roundTrip := millis * time.Millisecond
			t.Run(fmt.Sprint(roundTrip, " ", secret), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n, change := memnet.New(), func(o *transport.Options) { o.Secret = []byte(secret) }
					n.SetDelay("a", "b", roundTrip/2)
					n.SetDelay("b", "a", roundTrip/2)
					a, b := start(t, n, "a", change), start(t, n, "b", change)
					a.SetPeers([]transport.Peer{peerOf("b")})
					b.SetPeers([]transport.Peer{peerOf("a")})
					time.Sleep(time.Minute) // fake time
					if a.eventList() != "[+b]" || b.eventList() != "[+a]" {
						t.Fatalf("events %s and %s:\n%s", a.eventList(), b.eventList(), &a.log)
					}
					if r := a.request("b", numbered(1, 8), 10*time.Second); r.Err != nil {
						t.Error(r.Err)
					}
				})
			})
		}
	}
}

// deadNetwork is a Network whose dials get no answer.
type deadNetwork struct {
	transport.Network
	waiting, givenUp atomic.Int32
}

func (n *deadNetwork) Dial(ctx context.Context, _ string) (net.Conn, error) {
	n.waiting.Add(1)
	defer n.waiting.Add(-1)
	began := time.Now()
	<-ctx.Done()
	if time.Since(began) <= time.Second {
		n.givenUp.Add(1)
	}
	return nil, ctx.Err()
}

func TestDeadAddressDelaysNoAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dead := &deadNetwork{}
		a := start(t, memnet.New(), "a", func(o *transport.Options) {
			dead.Network, o.Network, o.RetryMin, o.RetryMax = o.Network, dead, time.Nanosecond, time.Nanosecond
		})
		a.SetPeers([]transport.Peer{peerOf("b")})
		time.Sleep(time.Minute + time.Second/2) // fake time
		if givenUp, waiting := dead.givenUp.Load(), dead.waiting.Load(); givenUp != 60 || waiting > 2 {
			t.Errorf("%d dials were given up after a second, and %d are waiting", givenUp, waiting)
		}
	})
}
