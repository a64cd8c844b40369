package coordinator

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// agreeingPeers confirm the digests of some keys, after something else has happened.
type agreeingPeers struct {
	latePeers
	keys      int
	meanwhile func()
}

func (p agreeingPeers) CallParts(_ string, _ uint8, _ uint64, _ [][]byte, _ time.Duration, done func(transport.Reply)) {
	go func() {
		p.meanwhile()
		done(transport.Reply{Status: StatusOK, Payload: slices.Repeat([]byte{digestSame}, p.keys)})
	}()
}

// Repair may bring one key of a transaction after the other replica has answered for all.
func TestReadOfSeveralKeysIsRepeatedAfterARepair(t *testing.T) {
	for name, test := range map[string]struct {
		keys, merges int
		wholeSlot    bool
		wantRounds   int
	}{
		"no merge":       {keys: 2, wantRounds: 1},
		"a repair":       {keys: 2, merges: 1, wantRounds: 2},
		"endless repair": {keys: 2, merges: 100, wantRounds: 1 + maxRereads},
		"a transaction":  {keys: 2, merges: 1, wholeSlot: true, wantRounds: 1},
		"one key":        {keys: 1, merges: 1, wantRounds: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := standalone(t)
			nodes := []ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}
			table := ring.Build(nodes, 16, 2)
			c.Ring = func() *ring.Table { return table }
			_, theirs, _ := sampleChange()
			rounds := 0
			c.Peers = agreeingPeers{keys: test.keys, meanwhile: func() {
				if rounds++; rounds > test.merges {
					return
				}
				key := object.Key{Name: fmt.Sprint("{k}", rounds)}
				run(t, c.Store, key, func(access *engine.Access) {
					if test.wholeSlot {
						access.MergeWholeSlot()
					}
					access.Merge(key, theirs)
				})
			}}
			command := &Command{
				Args: bytes.Fields([]byte("mget {k}1 {k}2 unused")), FirstKey: 1, LastKey: test.keys, KeyStep: 1,
				Slot: object.SlotOf([]byte("k")), Mode: Read | Atomic,
			}
			done := make(chan struct{})
			if !c.Execute([]*Command{command}, func() { close(done) }) {
				<-done
			}
			if command.Err != nil || rounds != test.wantRounds {
				t.Errorf("%s: %d rounds, want %d; error %v", name, rounds, test.wantRounds, command.Err)
			}
		})
	}
}
