package command

import (
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
)

// A client can disconnect just as it is served, when its request already belongs to the next command.
func TestBlockedClientGoneWhenServed(t *testing.T) {
	h := New(Options{Table: NewTable(nil), Cluster: nobodyWaits{}, Now: time.Now})
	a := &awaiting{h: h, r: &Request{}, done: make(chan bool, 1)}
	a.waiter.Client = a
	a.End(EndedByHangUp)
}

// nobodyWaits is a cluster that implements only Leave.
type nobodyWaits struct{ Cluster }

func (nobodyWaits) Leave(*cluster.Waiter) {}
