package coordinator

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

const thirdNode = ring.NodeID("2123456789abcdef0123456789abcdef01234567")

// answeringPeers are two replicas that can be reached. They answer each kind of request with one byte. What has no
// answer is lost.
type answeringPeers struct {
	noPeers
	answers  map[ring.NodeID]map[uint8]byte
	reserved *atomic.Bool
}

func (answeringPeers) Reach(string) (bool, time.Duration) { return true, 0 }
func (answeringPeers) SpeaksOnlyBelow(string, uint8) bool { return false }
func (answeringPeers) SpeaksV20(string) bool              { return true }

func (p answeringPeers) CallParts(
	id string, kind uint8, _ uint64, _ [][]byte, _ time.Duration, done func(transport.Reply),
) {
	reply := transport.Reply{Err: transport.ErrLost}
	if answer, ok := p.answers[ring.NodeID(id)][kind]; ok {
		reply = transport.Reply{Status: StatusOK, Payload: []byte{answer}}
	}
	if kind == KindReserve {
		p.reserved.Store(true)
	}
	time.AfterFunc(time.Millisecond, func() { done(reply) })
}

// setAmong has a node of three run an attempt at a SET. It reports whether the node has reserved the command.
func setAmong(t *testing.T, attempt uint8, answers map[ring.NodeID]map[uint8]byte) (reserved bool, err error) {
	c := standalone(t)
	nodes := []ring.Node{
		{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}, {ID: thirdNode, State: ring.Member},
	}
	table := ring.Build(nodes, 16, 3)
	peers := answeringPeers{answers: answers, reserved: &atomic.Bool{}}
	c.Ring, c.Peers = func() *ring.Table { return table }, peers
	key, _, _ := sampleChange()
	command := &Command{
		RequestID: sampleID, Args: [][]byte{[]byte("set"), []byte(key.Name), []byte("new")}, FirstKey: 1, LastKey: 1,
		KeyStep: 1, Slot: key.Slot(), DB: key.DB,
		Mode: Write, Quorum: ring.Quorum{R: 1, W: 2},
	}
	command.RequestID.Attempt = attempt
	done := make(chan struct{})
	if !c.Execute([]*Command{command}, func() { close(done) }) {
		<-done
	}
	time.Sleep(time.Minute) // of the bubble's fake clock, for what is to be settled
	if c.replica.unshared.Any() {
		t.Error("the change is still noted as unshared")
	}
	return peers.reserved.Load(), command.Err
}

// One replica does not respond. It may hold an effect that the other has rolled back, so the command must not run
// again.
func TestARolledBackEffectMayBeElsewhere(t *testing.T) {
	for answer, want := range map[dedup.Response]error{dedup.Free: nil, dedup.RolledBack: ErrNoQuorum} {
		synctest.Test(t, func(t *testing.T) {
			_, err := setAmong(t, 1,
				map[ring.NodeID]map[uint8]byte{otherNode: {KindPrepare: byte(answer), KindReplicate: replicaHas}})
			if !errors.Is(err, want) {
				t.Errorf("answer %d: %v, want %v", answer, err, want)
			}
		})
	}
}

// Repair sends a change without its request id. So a coordinator that keeps a change which no replica accepted reserves
// the command.
func TestAChangeThatStaysIsReserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reserved, err := setAmong(t, 0, map[ring.NodeID]map[uint8]byte{otherNode: {KindReserve: byte(dedup.Free)}})
		if !reserved || !errors.Is(err, ErrNoQuorum) {
			t.Errorf("reserved %v, %v", reserved, err)
		}
	})
}
