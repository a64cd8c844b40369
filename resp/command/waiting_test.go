package command

import (
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
)

// A client can hang up in the moment in which it is served, when its request belongs to the next command already.
func TestBlockedClientGoneWhenServed(t *testing.T) {
	h := New(Options{Table: NewTable(nil), Cluster: nobodyWaits{}, Now: time.Now})
	a := &awaiting{h: h, r: &Request{}, tries: make(chan func(bool), 1), done: make(chan bool, 1)}
	a.waiter.Client = a
	a.End(EndedByHangUp)
}

// nobodyWaits is a cluster that a client leaves.
type nobodyWaits struct{ Cluster }

func (nobodyWaits) Leave(*cluster.Waiter) {}
