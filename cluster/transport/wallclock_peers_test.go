package transport_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

func TestOnlyAuthenticatedPeersCorrectTheClock(t *testing.T) {
	for theirSecret, want := range map[string]time.Duration{secret: time.Hour, "another": 0} {
		synctest.Test(t, func(t *testing.T) {
			n, all := memnet.New(), []transport.Peer{peerOf("a"), peerOf("b"), peerOf("c")}
			a := start(t, n, "a", nil)
			a.SetPeers(all)
			for _, id := range []string{"b", "c"} {
				start(t, n, id, func(o *transport.Options) {
					o.Secret, o.Now = []byte(theirSecret), func() time.Time { return time.Now().Add(time.Hour) }
				}).SetPeers(all)
			}
			time.Sleep(5 * time.Second) // fake time
			if got := time.Until(a.Now()).Round(time.Second); got != want {
				t.Errorf("the clock is corrected by %s, want %s", got, want)
			}
		})
	}
}
