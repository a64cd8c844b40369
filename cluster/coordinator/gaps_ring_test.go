package coordinator

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
)

// changingPeers have a gap, and another ring just when they are being caught up.
type changingPeers struct {
	latePeers
	asked *atomic.Bool
}

func (p changingPeers) CallParts(
	_ string, kind uint8, _ uint64, _ [][]byte, _ time.Duration, done func(transport.Reply),
) {
	switch {
	case kind != KindReplicate:
		p.asked.Store(true)
		go done(transport.Reply{Status: StatusOtherRing})
	case p.asked.Load():
		go done(transport.Reply{Status: StatusOK, Payload: []byte{replicaHas}})
	default:
		go done(transport.Reply{Status: StatusOK, Payload: []byte{replicaGap}})
	}
}

func TestARingChangeDuringCatchUpFailsNoWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standalone(t)
		table := ring.Build([]ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}, 16, 2)
		c.Ring, c.Peers = func() *ring.Table { return table }, changingPeers{asked: new(atomic.Bool)}
		c.Settings = func() Settings { return Settings{HedgeDelay: time.Millisecond, Timeout: time.Second} }
		stored, change := make(chan bool, 1), engine.Proposal{Encoding: []byte("delta"), IsDelta: true}
		c.Replicate([]engine.Proposal{change}, ring.Quorum{R: 1, W: 2}, func(ok bool) { stored <- ok })
		if !<-stored {
			t.Error("the write has missed its quorum")
		}
	})
}
