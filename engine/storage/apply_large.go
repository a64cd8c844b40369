package storage

import "runtime"

// A batch of many records would hold the latches for too long. It is logged as one entry, but applied in chunks,
// between which other keys are read and written. DB.applying keeps it atomic: readers of its keys wait until the end,
// and so do scans, summaries, snapshots and the start of a checkpoint.

// A chunk ends with the record that reaches applyPuts or applyBytes. A batch of largeChunks is large.
const applyPuts, applyBytes, largeChunks = 256, 256 << 10, 4

// offset is a position in a batch.
type offset struct{ ops, spans, puts int }

func (b *Batch) end() offset { return offset{len(b.ops), len(b.spans), len(b.hashes)} }

// endChunkIfFull is called after each record.
func (b *Batch) endChunkIfFull() {
	var start offset
	if n := len(b.chunks); n > 0 {
		start = b.chunks[n-1]
	}
	if len(b.hashes)-start.puts >= applyPuts || len(b.ops)-start.ops >= applyBytes {
		b.chunks = append(b.chunks, b.end())
	}
}

// Large reports whether the batch takes long to commit.
func (b *Batch) Large() bool { return len(b.chunks) >= largeChunks }

// Applying reports whether a read of a key would wait for a large batch.
func (db *DB) Applying(key *Key) bool { return db.applying.Covers(key) }

func (b *Batch) commitLarge() error {
	db := b.db
	keys := make(KeySet, len(b.hashes))
	for _, hash := range b.hashes {
		keys[hash] = struct{}{}
	}
	d := db.lockBetweenCommits(db.allLatches())
	db.applying.Lock(keys)
	defer db.applying.Unlock()
	db.multiKey.Add(1)
	logged := db.logEnd()
	d.unlock(db.allLatches())

	if err := b.check(d); err != nil {
		return err
	}
	for _, s := range b.spans {
		if s.fork != nil { // its base may not be current when its turn comes
			unmarkAll(b.ops[s.start:s.end])
		}
	}
	b.log(b.ops)
	var start offset
	for _, end := range append(b.chunks, b.end()) {
		d.lock(b.latches)
		spans := b.spans[start.spans:end.spans]
		err := db.apply(b.ops[start.ops:end.ops], spans, db.sequence.Add(1))
		for _, s := range spans { // only now have they been moved and their roots read
			d.checkStamp(d.partition(s.slot).trees[s.tree], logged)
		}
		d.unlock(b.latches)
		if err != nil {
			return err
		}
		start = end
		runtime.Gosched() // for those who waited for a latch
	}
	return nil
}

// lockBetweenCommits is lock at a time when no batch is partly applied.
func (d *dataset) lockBetweenCommits(s latchSet) {
	for d.lock(s); d.db.applying.Held(); d.lock(s) {
		d.unlock(s)
		d.db.applying.Wait()
	}
}

// lockBetweenCommits is lock at a time when no batch is partly applied.
func (db *DB) lockBetweenCommits(s latchSet) *dataset {
	for {
		d := db.data.Load()
		d.lockBetweenCommits(s)
		if !d.cleared {
			return d
		}
		d.unlock(s)
	}
}
