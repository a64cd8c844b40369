package antientropy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// directPeer passes every request to one Transfers.
type directPeer struct{ to *Transfers }

func (p directPeer) Call(_ string, _ uint8, payload []byte, _ time.Duration, done func(transport.Reply)) {
	response, err := p.to.Serve("", payload)
	done(transport.Reply{Payload: response, Err: err})
}

func TestPausedFetchesDelayNoOther(t *testing.T) {
	w := newHarness(t, 2, false)
	a, b := w.nodes[0], w.nodes[1]
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	logger := slog.New(slog.DiscardHandler)
	from := NewTransfers(ctx, TransferOptions{Store: a.store, Go: running.Go, Logger: logger})
	to := NewTransfers(ctx, TransferOptions{Store: b.store, Peers: directPeer{from}, Go: running.Go, Logger: logger})
	for _, name := range []string{"paused", "also paused"} {
		a.set(name, "v")
		paused := make(chan struct{})
		running.Go(func() {
			_ = to.Fetch(ctx, a.id, object.Key{Name: name}, func(ctx context.Context, _ int) error { // or is canceled
				close(paused)
				<-ctx.Done()
				return ctx.Err()
			})
		})
		<-paused
	}
	a.set("other", "v")
	for _, name := range []string{"other", "paused"} {
		if err := to.Fetch(ctx, a.id, object.Key{Name: name}, nil); err != nil || b.value(name) != a.value(name) {
			t.Errorf("%s is %s: %v", name, b.value(name), err)
		}
	}
	if b.value("also paused") == a.value("also paused") {
		t.Error("a fetch that nobody waits for has left its pause")
	}
}

// largeKey is a hash on the node from that only a transfer brings to the node to. Other keys are repaired after it.
type largeKey struct {
	directPeer
	from, to *harnessNode
	key      object.Key
	// free is the space on the disk of to between transfers, of which one needs 500 MB.
	free      uint64
	transfers int
}

const laterKeys = 2 * objectsAtOnce

// withLargeKey runs a test for both ways in which repair asks for a large key.
func withLargeKey(t *testing.T, test func(t *testing.T, l *largeKey)) {
	for _, how := range []string{"fetch", "catch up"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newHarness(t, 2, true)
				l := &largeKey{from: w.nodes[0], to: w.nodes[1], key: object.Key{Name: "{3560}large"}} // in slot 0
				// A store polls only a disk that has reported its space at the start.
				disktest.SetFree(l.to.fs, 1<<30)
				if err := l.to.store.Close(); err != nil {
					t.Fatal(err)
				}
				l.to.start()
				l.connect(t)
				l.from.addFields(l.key.Name, 3000)
				if how == "catch up" {
					l.to.addFields(l.key.Name, 200)
				}
				for i := range laterKeys {
					l.from.set(fmt.Sprint("k", i), "v")
				}
				test(t, l)
			})
		})
	}
}

func (n *harnessNode) addFields(name string, count int) {
	n.change(name, func(access *engine.Access, key object.Key) {
		for i := range count {
			kind.SetField(access.Edit(key), fmt.Append(nil, i), make([]byte, 1000))
		}
	})
}

func (l *largeKey) connect(t *testing.T) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	o := TransferOptions{Store: l.from.store, Go: running.Go, Logger: l.to.o.Logger}
	o.Owns = func(object.Slot) bool { return true }
	l.directPeer = directPeer{NewTransfers(t.Context(), o)}
	o.Store, o.Peers = l.to.store, l
	copies := NewTransfers(t.Context(), o)
	tooLarge := func(_ ring.NodeID, _ object.Key, done func(error)) { done(engine.ErrTooLarge) }
	l.to.o.Copies = LargeObject{Copies: copies, PullChanges: tooLarge, PushChanges: tooLarge}
	l.to.o.CatchUp = copies.FetchAsync
}

// Call fills the disk while a transfer runs, unless there is space for it.
func (l *largeKey) Call(id string, k uint8, request []byte, timeout time.Duration, done func(transport.Reply)) {
	switch r, _ := decodeCopyRequest(request); {
	case r.op == copyPage && r.from == "":
		l.transfers++
		l.report(l.free - min(l.free-1, 500<<20))
	case r.op == copyDrop:
		l.report(l.free)
	}
	l.directPeer.Call(id, k, request, timeout, done)
}

func (l *largeKey) setFree(free uint64) {
	l.free = free
	l.report(free)
}

func (l *largeKey) report(free uint64) {
	disktest.SetFree(l.to.fs, free)
	time.Sleep(2 * time.Second) // fake time, until the store has noticed
}

// repaired reports whether the large key has arrived, and whether all others have.
func (l *largeKey) repaired() (large, others bool) {
	own, _ := l.from.store.Peek(l.key)
	others = true
	for i := range laterKeys {
		others = others && l.to.value(fmt.Sprint("k", i)) == "v"
	}
	return l.to.store.Covers(l.key, own.Context), others
}

func TestALargeKeyWithoutSpaceWaitsForIt(t *testing.T) {
	withLargeKey(t, func(t *testing.T, l *largeKey) {
		l.setFree(400 << 20)
		for range 60 {
			if err := l.to.exchangeWith(l.from); !errors.Is(err, engine.ErrDiskFull) {
				t.Fatalf("the exchange ended with %v", err)
			}
			time.Sleep(retryMax) // fake time
		}
		if large, others := l.repaired(); large || !others || l.transfers < 2 || l.transfers > 7 {
			t.Errorf("after %d transfers the large key is repaired: %v; the others: %v", l.transfers, large, others)
		}
		l.setFree(900 << 20)
		err := l.to.exchangeWith(l.from)
		if large, _ := l.repaired(); err != nil || !large {
			t.Errorf("with space the large key is repaired: %v, %v", large, err)
		}
	})
}

func TestALargeKeyFromTheFutureHoldsUpNoOther(t *testing.T) {
	withLargeKey(t, func(t *testing.T, l *largeKey) {
		l.setFree(900 << 20)
		l.from.setClock(func() time.Time { return time.Now().Add(time.Hour) })
		l.from.addFields(l.key.Name, 1)
		if err := l.to.Start(true, 0, object.Slots-1); err != nil {
			t.Fatal(err)
		}
		l.to.work(t.Context(), l.to.startedRun())
		run, _ := l.to.LastRun()
		if why := l.to.Stats().Peers[0].LastError; run.PeersFailed != 1 || !strings.HasSuffix(why, "drift: 1") {
			t.Errorf("%+v, %q", run, why)
		}
		if large, others := l.repaired(); large || !others {
			t.Errorf("the large key is repaired: %v; the others: %v", large, others)
		}
	})
}
