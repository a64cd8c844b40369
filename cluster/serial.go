package cluster

import (
	"cmp"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/serial"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

func (n *Node) newConsensus(o *Options) (*serial.Consensus, error) {
	c, err := serial.New(serial.Options{
		Store: cmp.Or[serial.Store](o.VoteStore, o.Store),
		Peers: n.peers, Runner: o.Runner, PublishEvents: n.events.PublishEvents, Logger: o.Logger,
		Self: n.peers.Self, Settings: o.Settings, ExpireCommand: keyspace.ExpireCommand, Journal: &n.journal,
		ReplicaJournal: &n.replicaJournal, Coordinator: n.coordinator, InFlight: &n.coordinator.InFlight,
		Gate: n.coordinator.Gate(), Missed: n.coordinator.Missed, Routed: n.router.Routed,
		KeepsExpired: func() bool { return n.sweeper.KeepsExpired() },
	})
	if err == nil {
		c.Update(n.peers.Ring(), n.peers.Records())
	}
	return c, err
}

// SerialStatus is the state of serial keys as one node sees it.
type SerialStatus = serial.Status

// SerialStatus returns this node's SerialStatus.
func (n *Node) SerialStatus() SerialStatus { return n.consensus.Serial.Status() }

// SerialLeader returns the node that leads a slot's serial commands, or "" if this one reaches no majority.
func (n *Node) SerialLeader(slot object.Slot) string { return string(n.consensus.Serial.Leader(slot)) }

// AcceptLoss reopens the slots whose serial keys have lost a majority of their stores.
func (n *Node) AcceptLoss() error { return n.consensus.Serial.AcceptLoss() }

// IsSerial reports whether a command on the named keys is serial.
func (n *Node) IsSerial(choice ring.Quorum, names [][]byte) bool {
	matches := func(name []byte) bool { return n.consensus.Serial.Matches(object.Key{Name: string(name)}) }
	return n.consensus.Serial.Possible(choice) && (choice.Strict == ring.Serial || slices.ContainsFunc(names, matches))
}

// ErrSwapSerial refuses SWAPDB, which nodes apply at different times, so that a lock could be taken twice.
var ErrSwapSerial = errors.New("SWAPDB is not allowed while serial-keys is set")

// SetSerialKeys changes this node's patterns of serial keys. Every node applies the patterns of all.
func (n *Node) SetSerialKeys(list []string) error {
	patterns := membership.PatternsOf(list)
	if own, _ := n.peers.Record(n.peers.Self); own.SerialKeys == patterns {
		return nil
	}
	err := n.peers.Members.Set(n.peers.Self, func(r membership.Record) membership.Record {
		r.SerialKeys = patterns
		return r
	})
	for _, node := range n.peers.Ring().Nodes() {
		if n.peers.Up(string(node.ID)) {
			n.peers.Agree(node.ID, func(bool) {}) // gossip may take seconds
		}
	}
	return err
}

func (n *Node) isSerial(c *Command) bool {
	if !n.consensus.Serial.Possible(c.Quorum) || (c.Mode&Read == 0 && mutant.Breaks("unordered-write")) {
		return false
	}
	for i := c.FirstKey; i <= c.LastKey && i < len(c.Args); i += max(1, c.KeyStep) {
		if n.IsSerial(c.Quorum, c.Args[i:i+1]) {
			return true
		}
	}
	return false
}

// executeMixed is Execute for a batch with serial commands. Runs of serial and of ordinary commands take turns, so that
// a pipelined write has ended before the lock that guards it is released.
func (n *Node) executeMixed(batch []*Command, done func()) bool {
	alike := func(a, b *Command) bool { return n.isSerial(a) == n.isSerial(b) }
	return inTurns(batch, done, alike, func(run []*Command, ran func()) bool {
		if !n.isSerial(run[0]) {
			return n.executeOrdinary(run, ran)
		}
		n.executeSerial(run, ran)
		return false
	})
}

// turnBytes ends a turn, so that a long pipeline stays below the size limit of a vote.
const turnBytes = 512 << 10

// inTurns is Execute for the runs of a batch's commands that are alike, one after another.
func inTurns(
	batch []*Command, done func(), alike func(a, b *Command) bool, execute func([]*Command, func()) bool,
) bool {
	for len(batch) > 0 {
		end := 1
		for size := batch[0].Size(); end < len(batch) && size < turnBytes && alike(batch[0], batch[end]); end++ {
			size += batch[end].Size()
		}
		rest := batch[end:]
		resume := func() {
			if finished := inTurns(rest, done, alike, execute); finished {
				done()
			}
		}
		if finished := execute(batch[:end], resume); !finished {
			return false
		}
		batch = rest
	}
	return true
}

func (n *Node) executeSerial(batch []*Command, done func()) {
	run := func(ran func()) bool { return n.executeOrdinary(batch, ran) }
	n.consensus.Serial.Standalone(run, func(err error) {
		for i := 0; err != nil && i < len(batch); i++ {
			batch[i].Err = err
		}
		done()
	}, func() { n.consensus.Serial.Execute(batch, done) })
}

// HasSerialKey reports whether a transaction on some keys is serial.
func (n *Node) HasSerialKey(choice ring.Quorum, keys []object.Key) bool {
	return n.consensus.Serial.Possible(choice) && len(keys) > 0 &&
		(choice.Strict == ring.Serial || slices.ContainsFunc(keys, n.consensus.Serial.Matches))
}

func (n *Node) runSerialTxn(s *Txn, done func()) {
	run := func(ran func()) bool { return n.txns.Start(s, ran) }
	n.consensus.Serial.Standalone(run, func(err error) {
		if err != nil {
			s.Err = err
		}
		done()
	}, func() { n.consensus.Serial.RunTxn(s, done) })
}

// CatchUp waits until the local store has the serial writes that this node has voted for. It reports false if that
// takes too long.
func (n *Node) CatchUp() bool { return n.consensus.Serial.CatchUp(nil) }
