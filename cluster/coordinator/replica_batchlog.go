package coordinator

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// The batch log. With more nodes than replicas, no single store may receive all changes of a transaction. If the node
// that runs it died while replicating, only some would be applied. So it first writes all changes to another node's
// batch log. That node replays the entry to the replicas if it loses the sender.

const (
	// maxBatchLogEntry bounds an entry, in bytes. A larger transaction is replicated without one.
	maxBatchLogEntry = 8 << 20
	// maxBatchLog bounds a node's batch log, in bytes.
	maxBatchLog = 64 << 20
	// batchLogTTL is how long an unreleased entry is kept. By then the sender or its hints have delivered everything.
	batchLogTTL = time.Minute
	// maxReplayPause bounds the backoff of a replay.
	maxReplayPause = 500 * time.Millisecond
	// maxLogNodes is how many nodes are tried for an entry. If none accepts it, the transaction proceeds without one.
	maxLogNodes = 2
)

// batchLog holds the entries that this node keeps for others, by sender.
type batchLog struct {
	mu   sync.Mutex // guards the fields below
	of   map[string][]*batchLogEntry
	size int
	// replaying has the entries between take and replayed.
	replaying map[*batchLogEntry]bool
}

type batchLogEntry struct {
	id    uint64
	at    time.Time
	items []byte              // encoded as in KindReplicate
	keys  map[object.Key]bool // the items' keys, decoded on demand by changes
}

// keep adds an entry, unless the log is full.
func (k *batchLog) keep(from string, b *batchLogEntry) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.drop(from, func(old *batchLogEntry) bool { return old.id == b.id || b.at.Sub(old.at) > batchLogTTL })
	if k.size+len(b.items) > maxBatchLog {
		return false
	}
	if k.of == nil {
		k.of, k.replaying = map[string][]*batchLogEntry{}, map[*batchLogEntry]bool{}
	}
	k.of[from] = append(k.of[from], b)
	k.size += len(b.items)
	return true
}

// drop removes the matching entries of a sender. mu must be held.
func (k *batchLog) drop(from string, over func(*batchLogEntry) bool) {
	rest := slices.DeleteFunc(k.of[from], func(b *batchLogEntry) bool {
		if !over(b) {
			return false
		}
		k.size -= len(b.items)
		return true
	})
	if len(rest) == 0 {
		delete(k.of, from)
		return
	}
	k.of[from] = rest
}

// end removes an entry that its sender has released.
func (k *batchLog) end(from string, id uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.drop(from, func(b *batchLogEntry) bool { return b.id == id })
}

// take removes all entries of a lost node, and returns the unexpired ones for replay.
func (k *batchLog) take(from string, now time.Time) (out []*batchLogEntry) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.drop(from, func(b *batchLogEntry) bool {
		if now.Sub(b.at) <= batchLogTTL {
			out, k.replaying[b] = append(out, b), true
		}
		return true
	})
	return out
}

func (k *batchLog) replayed(b *batchLogEntry) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.replaying, b)
}

// hasKey reports whether an entry that may yet be replayed changes a key.
func (k *batchLog) hasKey(key object.Key, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for b := range k.replaying {
		if b.changes(key) {
			return true
		}
	}
	for _, kept := range k.of {
		for _, b := range kept {
			if now.Sub(b.at) <= batchLogTTL && b.changes(key) {
				return true
			}
		}
	}
	return false
}

// changes reports whether an entry changes a key. batchLog.mu must be held.
func (b *batchLogEntry) changes(key object.Key) bool {
	if b.keys == nil {
		all, _ := decodeBatchLogEntry(b.items) // an undecodable entry is never replayed
		b.keys = make(map[object.Key]bool, len(all))
		for i := range all {
			b.keys[all[i].key] = true
		}
	}
	return b.keys[key]
}

// serveBatchLog adds or releases a peer's batch log entry.
func (rep *replica) serveBatchLog(request *transport.Request) {
	r := wire.NewReader(request.Payload)
	id := r.Uvarint()
	switch {
	case r.Failed():
		request.Respond(StatusRefused)
		return
	case r.Len() == 0:
		rep.batchLog.end(request.From, id)
	default:
		kept := rep.batchLog.keep(request.From, &batchLogEntry{id: id, at: time.Now(), items: slices.Clone(r.Rest())})
		if !kept {
			request.Respond(StatusRefused)
			return
		}
	}
	request.Respond(StatusOK)
	if up, _ := rep.Peers.Reach(request.From); !up {
		rep.replayAll(request.From) // it was lost meanwhile
	}
}

// replayAll replays the entries of a lost node.
func (rep *replica) replayAll(from string) {
	for _, b := range rep.batchLog.take(from, time.Now()) {
		rep.running.start(func() {
			defer rep.batchLog.replayed(b)
			if !mutant.ForgetsBatchLog {
				rep.replay(from, b)
			}
		})
	}
}

// replayItem is a change being replayed, and the stores that have acknowledged it.
type replayItem struct {
	incoming
	item []byte // its wire encoding
	has  []ring.NodeID
}

// replay sends each change to all its reachable replicas, retrying until at least one has it. Replay is idempotent.
//
// It goes on when the sender returns, which may have lost its store. No tombstone is reaped while a batch log has its
// key, so even an old change cannot resurrect a key.
func (rep *replica) replay(from string, b *batchLogEntry) {
	all, err := decodeBatchLogEntry(b.items)
	if err != nil {
		rep.Logger.Warn("a batch log entry cannot be decoded", "peer", from, "error", err)
		return
	}
	rep.Logger.Info("a node was lost while it ran a transaction: its changes are brought to their replicas",
		"peer", from, "keys", len(all))
	begun := time.Now()
	for time.Since(begun) < batchLogTTL && !rep.running.closed() {
		if over := rep.replayOnce(all); over {
			return
		}
		time.Sleep(min(rep.Settings().HedgeDelay+time.Since(begun)/4, maxReplayPause))
	}
}

// replayOnce sends each reachable replica the changes that it has not acknowledged. It reports whether the replay is
// complete.
func (rep *replica) replayOnce(all []replayItem) (over bool) {
	table := rep.Ring()
	over = true
	to := map[ring.NodeID][]*replayItem{}
	for i := range all {
		item := &all[i]
		for _, id := range rep.unacknowledged(table, item) {
			to[id] = append(to[id], item)
		}
		over = over && len(item.has) > 0
	}
	if len(to) == 0 {
		return over
	}
	var mu sync.Mutex
	var sent sync.WaitGroup
	for id, items := range to {
		took := func(statuses []byte) {
			mu.Lock()
			defer mu.Unlock()
			for i, item := range items {
				if i < len(statuses) && statuses[i] == replicaHas { // another entry or anti-entropy fills a gap
					item.has = append(item.has, id)
				}
			}
		}
		if id == rep.Self {
			took(rep.applyLocally(items))
			continue
		}
		var payload []byte
		for _, item := range items {
			payload = append(payload, item.item...)
		}
		sent.Add(1)
		rep.Peers.CallParts(string(id), KindReplicate, table.Version(), [][]byte{payload}, rep.Settings().Timeout,
			func(reply transport.Reply) {
				defer sent.Done()
				if reply.Err == nil && reply.Status == StatusOK {
					took(reply.Payload)
				}
			})
	}
	sent.Wait()
	return false
}

// unacknowledged returns the reachable replicas that have not acknowledged a change.
func (rep *replica) unacknowledged(table *ring.Table, item *replayItem) (out []ring.NodeID) {
	slot := item.key.Slot()
	for _, id := range slices.Concat(table.Primaries(slot), table.Next(slot)) {
		up, _ := rep.Peers.Reach(string(id))
		if (up || id == rep.Self) && !slices.Contains(item.has, id) && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// applyLocally applies changes to the local store and returns the status of each.
func (rep *replica) applyLocally(items []*replayItem) []byte {
	changes := make([]incoming, len(items))
	tasks := make([]*engine.Task, len(items))
	for i, item := range items {
		in := &changes[i]
		*in = item.incoming
		in.Slot, in.Func = in.key.Slot(), in
		tasks[i] = &in.Task
	}
	rep.Store.Run(tasks...)
	out := make([]byte, len(changes))
	for i := range changes {
		out[i] = changes[i].status()
	}
	return out
}

// decodeBatchLogEntry decodes the changes of an entry.
func decodeBatchLogEntry(b []byte) (all []replayItem, err error) {
	for r := wire.NewReader(b); r.Len() > 0; {
		before := r.Peek()
		in := incoming{key: r.Key()}
		if err := readChange(&r, &in, nil); err != nil {
			return nil, err
		}
		all = append(all, replayItem{incoming: in, item: before[:len(before)-r.Len()]})
	}
	return all, nil
}
