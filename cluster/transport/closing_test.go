package transport_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// A node must block the slots of a lost peer before any command fails over.
func TestNothingRevealsALossBeforeClosing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, proceed, ended := memnet.New(), make(chan struct{}), make(chan error, 1)
		a, _ := connected(t, n, func(o *transport.Options) { o.Events.Closing = func(string) { <-proceed } }, nil)
		n.Cut("a", "b", memnet.Reset)
		synctest.Wait()
		a.Call("b", 1, nil, time.Hour, func(r transport.Reply) { ended <- r.Err })
		synctest.Wait()
		if !a.Up("b") || len(ended) > 0 {
			t.Errorf("during Closing: up is %v, and %d calls have ended", a.Up("b"), len(ended))
		}
		close(proceed)
		if err := <-ended; a.Up("b") || !errors.Is(err, transport.ErrNotSent) {
			t.Errorf("afterwards: up is %v, and the call has ended with %v", a.Up("b"), err)
		}
	})
}
