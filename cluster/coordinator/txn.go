package coordinator

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// ExecuteTxn runs a transaction function on the keys of parts, one command per slot and database. The parts do not run
// individually, but each is planned, read, replicated and acknowledged like a command. The function runs only if every
// part can, and the transaction has succeeded if no part has an error. ExecuteTxn returns true if the outcome is known;
// otherwise done is called once, later, from another goroutine.
//
// The caller must hold the keys' locks, or concurrent writes create siblings.
func (c *Coordinator) ExecuteTxn(parts []*Command, fn engine.Func, done func()) bool {
	unshared := c.replica.unsharedOf(parts) // if one were rolled back, the transaction would be too, in part
	overdue := c.replica.inDoubt.overdue()
	if len(unshared) == 0 && !overdue {
		return c.begin(parts, fn, false, done)
	}
	ready := func(bool) {
		c.running.resume(parts, done, func() { callIfFinished(c.begin(parts, fn, false, done), done) })
	}
	if waits := overdue && c.replica.inDoubt.wait(parts, c.Settings().Timeout/2, ready); waits {
		return false
	}
	if len(unshared) > 0 {
		c.replica.awaitShared(unshared, c.Settings().Timeout/4, ready)
		return false
	}
	return c.begin(parts, fn, false, done)
}

// OutcomeOf returns the error of a transaction, given its finished parts.
func OutcomeOf(parts []*Command) (err error) {
	for _, part := range parts {
		if part.Err != nil && (err == nil || !neverRan(part.Err)) {
			err = part.Err
		}
	}
	return err
}

// neverRan reports whether an error guarantees that nothing was done.
func neverRan(err error) bool {
	return errors.Is(err, ErrClusterDown) || errors.Is(err, ErrNotReplica) || errors.Is(err, ErrClosed)
}

// txn is the transaction that a batch runs in place of its commands. It is reused with its batch.
type txn struct {
	engine.Txn
	b     *batch
	fn    engine.Func
	parts []partKey
	of    map[partKey]int // index into parts; nil for up to fewParts
}

// fewParts is the number of parts up to which a key's part is found by linear search.
const fewParts = 32

// beginTxn makes the batch a transaction on the keys of its commands.
func (b *batch) beginTxn(parts []*Command, fn engine.Func) {
	if b.spareTxn == nil {
		b.spareTxn = &txn{b: b}
		b.spareTxn.Func, b.spareTxn.Part = b.spareTxn, b.spareTxn.part
	}
	s := b.spareTxn
	b.txn, s.fn, s.Tasks = s, fn, s.Tasks[:0]
	for i := range parts {
		s.Tasks = append(s.Tasks, &b.ops[i].Task)
	}
	s.parts, s.Keys = s.parts[:0], 0
	for _, part := range parts {
		s.parts = append(s.parts, partKey{part.Slot, part.DB})
		s.Keys += len(part.Known)
	}
	if len(parts) > fewParts {
		s.of = make(map[partKey]int, len(parts))
		for i, part := range s.parts {
			s.of[part] = i
		}
	}
}

// partKey identifies a part of a transaction.
type partKey struct {
	slot object.Slot
	db   uint8
}

// part returns the index of a key's part, or -1.
func (s *txn) part(key object.Key) int {
	slot := key.Slot()
	if s.of == nil {
		return slices.Index(s.parts, partKey{slot, key.DB})
	}
	if i, ok := s.of[partKey{slot, key.DB}]; ok {
		return i
	}
	return -1
}

// runTxn runs and commits the transaction function. If one part has failed, all fail.
func (b *batch) runTxn() {
	for i := range b.ops {
		if failed := b.ops[i].command.Err; failed != nil && !mutant.RunsInPart {
			for j := range b.ops {
				b.ops[j].fail(failed)
			}
			b.finish()
			return
		}
	}
	callIfFinished(b.c.Store.Transact(&b.txn.Txn, b.resume), b.resume)
}

// Run runs the transaction function on the local store, overlaid with the replicas' objects for keys of which this node
// is not a primary.
func (s *txn) Run(access *engine.Access) {
	for i := range s.b.ops {
		for _, m := range s.b.ops[i].read.overlay {
			m.Run(access)
		}
	}
	s.fn.Run(access)
	for i := range s.b.ops {
		s.b.ops[i].noteUnreplicated(access)
	}
}

// batchLogRef identifies a transaction's batch log entry. It is zero if there is none.
type batchLogRef struct {
	logNode ring.NodeID
	id      uint64
}

// spansReplicaSets reports whether the transaction's changes go to different sets of stores. mu must be held.
func (b *batch) spansReplicaSets() bool {
	var first []ring.NodeID
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() || len(o.Changes) == 0 {
			continue
		}
		owners := o.owners()
		if first == nil {
			first = owners
		}
		if len(owners) != len(first) ||
			slices.ContainsFunc(owners, func(id ring.NodeID) bool { return !slices.Contains(first, id) }) {
			return true
		}
	}
	return false
}

// writeBatchLog writes a transaction's changes to another node's batch log and then replicates them. The log is skipped
// if every store receives all changes.
func (b *batch) writeBatchLog() {
	b.mu.Lock()
	if len(b.c.Ring().Nodes()) == 1 || !b.spansReplicaSets() {
		b.mu.Unlock()
		b.replicate()
		return
	}
	id := b.c.lastBatchLogID.Add(1)
	m := &message{b: binary.AppendUvarint(nil, id)}
	var logNodes []ring.NodeID
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() || len(o.Changes) == 0 {
			continue
		}
		for j := range o.Changes {
			b.c.addChange(m, &o.Changes[j], effect{}, o.owners()...)
		}
		logNodes = b.addLogNodes(logNodes, o)
	}
	b.mu.Unlock()
	if m.size() > maxBatchLogEntry {
		logNodes = nil
	}
	if len(logNodes) > 0 && b.c.Slow(logNodes[0]) {
		slices.Reverse(logNodes)
	}
	b.writeBatchLogTo(logNodes, id, m)
}

// addLogNodes adds candidates for the batch log entry, up to maxLogNodes. mu must be held.
func (b *batch) addLogNodes(logNodes []ring.NodeID, o *op) []ring.NodeID {
	for _, id := range o.owners() {
		if id == b.c.Self || len(logNodes) == maxLogNodes || slices.Contains(logNodes, id) {
			continue
		}
		if peer := b.peer(id); peer.up && !peer.unresponsive && b.c.Peers.SpeaksV20(string(id)) {
			logNodes = append(logNodes, id)
		}
	}
	return logNodes
}

// writeBatchLogTo tries the candidates in order, and then replicates.
func (b *batch) writeBatchLogTo(logNodes []ring.NodeID, id uint64, m *message) {
	if len(logNodes) == 0 {
		b.replicate()
		return
	}
	logNode := logNodes[0]
	timeout := prepareTimeoutFactor*b.hedgeAfter(logNode) + transport.TransferTime(m.size())
	b.c.Peers.CallParts(string(logNode), KindBatchLog, 0, m.parts(nil), timeout, func(reply transport.Reply) {
		if reply.Err != nil || reply.Status != StatusOK {
			b.writeBatchLogTo(logNodes[1:], id, m)
			return
		}
		b.logEntry = batchLogRef{logNode, id}
		b.replicate()
	})
}

// release deletes the entry if every part has reached its quorum. Otherwise the entry stays until it is replayed or
// expires.
func (e batchLogRef) release(b *batch) {
	if e.logNode == "" {
		return
	}
	for i := range b.ops {
		if b.ops[i].failed() {
			return
		}
	}
	payload := [][]byte{binary.AppendUvarint(nil, e.id)}
	b.c.Peers.CallParts(string(e.logNode), KindBatchLog, 0, payload, b.settings.Timeout, func(transport.Reply) {})
}
