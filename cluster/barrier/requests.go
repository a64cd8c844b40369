package barrier

import (
	"context"
	"iter"
	"math"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/wire"
)

// The first byte of a request of peers.KindBarrier. Each response lists the ids of the nodes that are confirmed.
const (
	// opDrain is followed by an age in nanoseconds, as a uvarint. It confirms the nodes that have the receiver's writes
	// of that time.
	opDrain byte = 1
	// opSync confirms the receiver, if it has a disk.
	opSync byte = 2
)

// Serve answers a request. It blocks.
func (b *Barrier) Serve(request []byte) (response []byte, err error) {
	var confirmed nodes
	switch r := wire.NewReader(request); r.Byte() {
	case opDrain:
		confirmed = b.upToDate(time.Now().Add(-time.Duration(r.Uvarint())))
	case opSync:
		confirmed, err = b.syncStore()
	default:
		err = coordinator.ErrMalformed
	}
	for _, id := range confirmed {
		response = wire.AppendBytes(response, []byte(id))
	}
	return response, err
}

func (b *Barrier) upToDate(since time.Time) (all nodes) {
	if !b.Peers.NeedsBootstrap() && !b.Store.DiskNearlyFull() {
		all = append(all, b.Peers.Self)
	}
	for _, id := range b.probe(b.Peers.Context(), math.MaxInt) {
		if !b.Unrepaired(id, since) {
			all = append(all, id)
		}
	}
	return all
}

func (b *Barrier) syncStore() (synced nodes, err error) {
	if err := b.Store.Sync(); err != nil || b.Store.InMemory() {
		return nil, err
	}
	return nodes{b.Peers.Self}, nil
}

// sender returns a function that has a node, which may be this one, serve a request.
func (b *Barrier) sender(request []byte) func(ring.NodeID, func(confirmed nodes)) {
	return func(id ring.NodeID, done func(nodes)) {
		b.Peers.Go(func() { done(b.request(id, request)) })
	}
}

// request returns the nodes that a node confirms, which are none if it fails.
func (b *Barrier) request(id ring.NodeID, request []byte) (confirmed nodes) {
	var response []byte
	var err error
	if id == b.Peers.Self {
		response, err = b.Serve(request)
	} else {
		response, err = b.Peers.Request(id, peers.KindBarrier, request, 2*b.Peers.Settings().Timeout)
	}
	for r := wire.NewReader(response); err == nil && r.Len() > 0 && !r.Failed(); {
		confirmed = append(confirmed, ring.NodeID(r.Bytes()))
	}
	return confirmed
}

// gather asks some nodes at once, and yields their answers as they arrive, until ctx ends.
func (b *Barrier) gather(ctx context.Context, from nodes, ask func(ring.NodeID, func(nodes))) iter.Seq[nodes] {
	answers := make(chan nodes, len(from))
	for _, id := range from {
		ask(id, func(confirmed nodes) { answers <- confirmed })
	}
	return func(yield func(nodes) bool) {
		for range from {
			select {
			case confirmed := <-answers:
				if !yield(confirmed) {
					return
				}
			case <-ctx.Done():
				return
			case <-b.Peers.Context().Done():
				return
			}
		}
	}
}
