package membership

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// frozenPort is a port whose dials block until thaw is closed.
type frozenPort struct {
	*port
	thaw chan struct{}
}

func (p frozenPort) DialTimeout(string, time.Duration) (net.Conn, error) {
	<-p.thaw
	return nil, errors.New("no answer")
}

func TestCloseDoesNotWaitForJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, thaw := newWires(), make(chan struct{})
		n := start(t, w, 2, func(o *Options) { o.Transport = frozenPort{w.open(host(2), gossipPort), thaw} })
		synctest.Wait()
		closed := make(chan error, 1)
		go func() { closed <- n.Close() }()
		synctest.Wait()
		if len(closed) == 0 {
			t.Error("Close waits for a node that does not answer")
		}
		close(thaw)
		if err := <-closed; err != nil || n.logged("no member answers") {
			t.Errorf("%v; it logs\n%s", err, &n.log)
		}
	})
}
