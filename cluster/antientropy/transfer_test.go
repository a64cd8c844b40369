package antientropy

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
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
