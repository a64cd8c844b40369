package peers

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// A store whose ring differs from the coordinator's does not count towards its quorums. Gossip takes time to reach
// every node, and does not pass where only data connections do, so two nodes that find that their rings differ exchange
// their member records at once. Afterwards both have the same ring, whichever was behind.

// agreeTries is how many exchanges are tried before giving up: either node may learn of a change from a third one while
// an exchange is in flight.
const agreeTries = 3

// agreements tracks the exchanges of member records that are in flight, and those that failed.
type agreements struct {
	mu      sync.Mutex // guards the fields below
	waiting map[ring.NodeID][]func(same bool)
	failed  map[ring.NodeID]failedExchange
}

// failedExchange records when an exchange last left a peer with a different ring, and this node's ring version at that
// time. The exchange is not retried within RetryInterval unless that version changes.
type failedExchange struct {
	at      time.Time
	version uint64
}

// Agree exchanges member records with a peer and reports to done whether both then have the same ring. Concurrent
// callers share one exchange per peer.
func (p *Peers) Agree(peer ring.NodeID, done func(same bool)) {
	a := &p.agreements
	a.mu.Lock()
	if v, ok := a.failed[peer]; ok && v.version == p.Ring().Version() && time.Since(v.at) < RetryInterval {
		a.mu.Unlock()
		done(false)
		return
	}
	if a.waiting == nil {
		a.waiting, a.failed = map[ring.NodeID][]func(bool){}, map[ring.NodeID]failedExchange{}
	}
	waiting, inFlight := a.waiting[peer]
	a.waiting[peer] = append(waiting, done)
	a.mu.Unlock()
	if !inFlight {
		p.Go(func() { p.exchangeRecords(peer) })
	}
}

// AwaitAgreement is the blocking form of Agree. After true, the peer's own record is current here, unlike by gossip.
func (p *Peers) AwaitAgreement(peer ring.NodeID) (same bool) {
	agreed := make(chan bool, 1)
	p.Agree(peer, func(same bool) { agreed <- same })
	select {
	case same = <-agreed:
	case <-p.Context().Done():
	}
	return same
}

func (p *Peers) exchangeRecords(peer ring.NodeID) {
	same, err := false, error(nil)
	for try := 0; try < agreeTries && !same && err == nil && p.started.Load(); try++ {
		var response []byte
		response, err = p.Request(peer, KindRecords, p.Members.Encoded(), p.Settings().Timeout/2)
		if err == nil {
			same, err = p.learnFrom(response)
		}
	}
	a := &p.agreements
	a.mu.Lock()
	_, before := a.failed[peer]
	if same {
		delete(a.failed, peer)
	} else {
		a.failed[peer] = failedExchange{time.Now(), p.Ring().Version()}
	}
	waiting := a.waiting[peer]
	delete(a.waiting, peer)
	a.mu.Unlock()
	if !same && !before {
		p.options.Logger.Warn("a peer's ring still differs after an exchange of member records",
			"peer", peer, "error", err)
	}
	for _, done := range waiting {
		done(same)
	}
}

// learnFrom merges the reply to KindRecords. It reports whether this node then has the same ring as the peer.
func (p *Peers) learnFrom(response []byte) (same bool, err error) {
	if len(response) < 8 {
		return false, coordinator.ErrMalformed
	}
	err = p.Members.Learn(response[8:])
	return p.Ring().Version() == binary.BigEndian.Uint64(response), err
}

// ServeRecords handles KindRecords.
func (p *Peers) ServeRecords(request *transport.Request) ([]byte, error) {
	if !p.started.Load() {
		return nil, ErrNotYet
	}
	if err := p.Members.Learn(request.Payload); err != nil {
		return nil, err
	}
	return append(binary.BigEndian.AppendUint64(nil, p.Ring().Version()), p.Members.Encoded()...), nil
}
