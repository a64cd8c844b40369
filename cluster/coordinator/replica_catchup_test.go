package coordinator

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// distantPeer reads a key as soon as it is asked, and its response takes a while.
type distantPeer struct {
	noPeers
	c       *Coordinator
	key     object.Key
	fetches atomic.Int32
	status  uint8
}

func (p *distantPeer) CallParts(_ string, _ uint8, _ uint64, _ [][]byte, _ time.Duration, done func(transport.Reply)) {
	p.fetches.Add(1)
	payload, err := p.c.replica.appendFetched(nil, peerKey{key: p.key}, nil)
	time.AfterFunc(time.Millisecond, func() { done(transport.Reply{Status: p.status, Payload: payload, Err: err}) })
}

func (p *distantPeer) write(t *testing.T) causal.Context {
	command := &Command{
		Args: [][]byte{[]byte("touch"), []byte(p.key.Name)}, FirstKey: 1, LastKey: 1, KeyStep: 1, Slot: p.key.Slot(),
		Mode: Write,
	}
	done := make(chan struct{})
	if !p.c.Execute([]*Command{command}, func() { close(done) }) {
		<-done
	}
	written, err := p.c.Store.Peek(p.key)
	if written == nil {
		t.Fatal(command.Err, err)
	}
	return written.Context
}

func TestPullThatJoinsAnotherGetsItsVersion(t *testing.T) {
	for name, row := range map[string]struct {
		changes, namesVersion bool
		fetches               int32
	}{"the same version": {false, true, 1}, "a later one": {true, true, 2}, "the latest": {true, false, 2}} {
		synctest.Test(t, func(t *testing.T) {
			c, peer := standalone(t), &distantPeer{c: standalone(t), key: object.Key{Name: "k"}}
			c.Peers, peer.c.Runner = peer, settingAll{}
			at, want := peerKey{otherNode, peer.key}, peer.write(t)
			c.replica.pull(at, func(error) {})
			synctest.Wait()
			if row.changes {
				want = peer.write(t)
			}
			var needed causal.Context
			if row.namesVersion {
				needed = want
			}
			var pulls sync.WaitGroup
			for range 3 {
				pulls.Add(1)
				c.replica.pullUpTo(at, needed, func(err error) {
					defer pulls.Done()
					if err != nil || !c.Store.Covers(at.key, want) {
						t.Errorf("%s is missing: %v", name, err)
					}
				})
			}
			pulls.Wait()
			if got := peer.fetches.Load(); got != row.fetches {
				t.Errorf("%s took %d requests, want %d", name, got, row.fetches)
			}
		})
	}
}

func TestPullOutlastsARingChange(t *testing.T) {
	for _, later := range []uint8{StatusOK, StatusOtherRing} {
		synctest.Test(t, func(t *testing.T) {
			c, peer := standalone(t), &distantPeer{c: standalone(t), key: object.Key{Name: "k"}}
			c.Peers, peer.c.Runner, peer.status = peer, settingAll{}, StatusOtherRing
			c.Settings = func() Settings { return Settings{Timeout: time.Second} }
			c.Agree = func(_ ring.NodeID, done func(bool)) {
				peer.status = later
				done(true)
			}
			version, pulled := peer.write(t), make(chan error)
			c.replica.pull(peerKey{otherNode, peer.key}, func(err error) { pulled <- err })
			err, want := <-pulled, later == StatusOK
			if (err == nil) != want || c.Store.Covers(peer.key, version) != want {
				t.Errorf("with the later status %d: %v", later, err)
			}
		})
	}
}
