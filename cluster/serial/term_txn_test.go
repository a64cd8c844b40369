package serial

import (
	"testing"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// A transaction that has found more keys has several intents in one group, which may be committed in different entries.
func TestEachIntentOfATransactionBlocksReads(t *testing.T) {
	p, s := &process{}, &Service{Consensus: &Consensus{}, ordinary: true}
	s.Coordinator = p
	led := &term{leader: &leader{s: s, group: &group{view: &view{}}}, txns: map[requestID]*openTxn{}}
	var all []intent
	for _, key := range []object.Key{{Name: "declared"}, {Name: "found"}} {
		all = append(all, intent{txn: requestID{1, 1}, changes: []engine.Proposal{{Key: key, Slot: key.Slot()}}})
	}
	for _, open := range []int{1, 2, 2, 0} {
		led.state.intents = all[:open]
		led.updateBlocked()
		if blocked := p.blocked.Load(); blocked != int64(open) {
			t.Fatalf("%d intents block %d keys", open, blocked)
		}
	}
}
