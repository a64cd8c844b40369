package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// largeTree is a store with a saved tree of over a thousand leaves.
type largeTree struct {
	*model
	fs    *disktest.Mem
	key   Key
	bytes int64 // of the tree in memory
}

const largeID, largeEntries = IndexTree + 1, 100_000

func newLargeTree(t *testing.T, changes ...func(*Options)) *largeTree {
	l := &largeTree{model: newModel(t, 6, true), fs: disktest.NewCrashable(), key: Objects.Key(object.Key{Name: "l"})}
	l.db = open(t, l.fs, 2, append(changes, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 1<<30, 1<<30 })...)
	b, record := l.db.NewBatch(), binary.LittleEndian.AppendUint64([]byte{byte(Live | HasTree)}, uint64(largeID))
	b.EditTree(l.key.Slot(), largeID)
	l.scatter(&b, 2*largeEntries)
	b.Put(&l.key, record, 0, hashOf(l.key.Name, "", string(record)))
	l.set(l.key.Name, "", string(record))
	must(t, errors.Join(b.Commit(), l.db.Checkpoint()))
	l.bytes = l.db.Resident()
	return l
}

// scatter adds, replaces and removes random entries. A few change again and again.
func (l *largeTree) scatter(to Entries, changes int) {
	for i := range changes {
		entry, value := fmt.Sprint(l.rng.IntN(largeEntries)), l.value()
		if i%10 == 0 {
			entry = fmt.Sprint(l.rng.IntN(10))
		}
		if l.rng.IntN(4) == 0 && (i%10 == 0 || l.want[l.key.Name][entry] != "") {
			to.Delete(entry)
			value = ""
		} else {
			to.Set(entry, []byte(value))
		}
		l.set(l.key.Name, entry, value)
	}
}

// prepared returns a batch of changes, which has a fork if they are many.
func (l *largeTree) prepared(changes int) *Batch {
	b, base := l.db.NewBatch(), l.db.Tree(l.key.Slot(), largeID)
	defer base.Unpin()
	b.EditVersion(l.key.Slot(), largeID, base)
	l.scatter(&b, changes)
	b.Prepare()
	return &b
}

func (l *largeTree) commitSome() {
	for range 100 {
		must(l.t, l.prepared(10).Commit())
	}
}

// outdatedFork returns a batch whose fork has added an entry that another commit has added since.
func (l *largeTree) outdatedFork() *Batch {
	b, other, base := l.db.NewBatch(), l.db.NewBatch(), l.db.Tree(l.key.Slot(), largeID)
	defer base.Unpin()
	entry := fmt.Sprint(l.rng.IntN(largeEntries), "new")
	for _, to := range []*Batch{&b, &other} {
		to.EditVersion(l.key.Slot(), largeID, base)
		to.Set(entry, []byte("v"))
	}
	l.set(l.key.Name, entry, "v")
	l.scatter(&b, 2500)
	b.Prepare()
	must(l.t, other.Commit())
	return &b
}

func (l *largeTree) enlarged(b *Batch) *Batch {
	for i := 0; !b.Large(); i++ {
		l.change(b, fmt.Sprint("record", i), false)
	}
	return b
}

// saveTrees ingests the rows of a checkpoint, but not its manifest.
func (l *largeTree) saveTrees(c *checkpoint) {
	must(l.t, errors.Join(c.writeData(), c.commit()))
	c.abort()
}

// crashAfter returns the disk after some writes, which no checkpoint in the background has saved.
func (l *largeTree) crashAfter(write func(*largeTree)) *disktest.Mem {
	l.db.checkpoints.running.Lock()
	defer l.db.checkpoints.running.Unlock()
	write(l)
	must(l.t, l.db.Sync())
	return disktest.Crash(l.fs, 0, nil)
}

var histories = []struct {
	name        string
	needsLeaves bool
	write       func(*largeTree)
}{
	{"commits", false, (*largeTree).commitSome},
	{"a fork", false, func(l *largeTree) { must(l.t, l.prepared(2500).Commit()) }},
	{"an outdated fork", false, func(l *largeTree) { must(l.t, l.outdatedFork().Commit()) }},
	{"patched records", false, func(l *largeTree) {
		for range 100 {
			b := l.prepared(10)
			l.update(b, "patched")
			must(l.t, b.Commit())
		}
	}},
	{"in place", false, func(l *largeTree) {
		latched := new(l.db.NewBatch()).Latched()
		defer latched.Release()
		latched.Cover([]Key{l.key})
		latched.BeginTree(l.key.Slot(), largeID, &btree.Cursor{})
		l.scatter(&latched, 1000)
		latched.EndTree()
	}},
	{"an unfinished checkpoint", false, func(l *largeTree) {
		l.commitSome()
		c := l.db.beginCheckpoint()
		l.commitSome()
		l.saveTrees(c)
		l.commitSome()
	}},
	{"a large commit", true, func(l *largeTree) {
		must(l.t, l.enlarged(l.outdatedFork()).Commit())
		l.commitSome()
	}},
	{"a checkpoint amid a large commit", true, func(l *largeTree) {
		l.commitSome()
		c, b := l.db.beginCheckpoint(), l.prepared(10)
		l.db.applying.Lock(KeySet{})
		defer l.db.applying.Unlock()
		b.log(b.ops)
		l.saveTrees(c)
		d := l.db.lock(b.latches)
		defer d.unlock(b.latches)
		must(l.t, l.db.apply(b.ops, nil, l.db.Sequence()))
	}},
}

// A long redo is applied before the store opens, but without the leaves. They get their changes when they are read, or
// in their rows.
func TestALargeTreeIsRecoveredWithoutItsLeaves(t *testing.T) {
	l := newLargeTree(t)
	for i, h := range histories {
		l.fs = l.reopen(l.crashAfter(h.write), func() {
			deferred, _ := countRedo(l.db)
			if got := l.db.Resident(); deferred > 0 || (got > l.bytes/5) != h.needsLeaves {
				t.Errorf("%s: %d of %d bytes are in memory, and %d trees have a redo", h.name, got, l.bytes, deferred)
			}
			if i%2 == 0 {
				must(t, l.db.Checkpoint())
			}
			l.wantContent(l.db, l.sum)
			must(t, l.db.Checkpoint())
		})
		if t.Failed() {
			t.Fatal("after", h.name)
		}
	}
	must(t, l.db.Close())
}

// Recovery would take such a write for one that the tree already has.
func TestNoWriteIsAcknowledgedBeforeTheStampOfItsTree(t *testing.T) {
	checkWriteBeforeStamp(t, func(l *largeTree) *Batch { return l.prepared(1) })
	checkWriteBeforeStamp(t, func(l *largeTree) *Batch { return l.enlarged(l.prepared(1)) })
	checkWriteBeforeStamp(t, func(l *largeTree) *Batch {
		b, to := l.db.NewBatch(), (l.key.Slot()+object.Slots/2+1)%object.Slots
		b.MoveTree(l.key.Slot(), to, largeID)
		b.EditTree(to, largeID)
		b.Set("entry", []byte("v"))
		return l.enlarged(&b)
	})
}

func checkWriteBeforeStamp(t *testing.T, batch func(*largeTree) *Batch) {
	var corrupt atomic.Bool
	l := newLargeTree(t, func(o *Options) {
		o.Fatal = func(err error) { corrupt.Store(errors.Is(err, disk.ErrCorrupt)) }
	})
	name := l.db.data.Load().pageRow(nil, largeID, 0)
	root, err := l.db.disk.Get(nil, name)
	must(t, err)
	binary.LittleEndian.PutUint64(root[8:], uint64(l.db.log.End())+10_000)
	ingest := l.db.disk.NewIngest()
	ingest.Set(name, root)
	must(t, ingest.Commit())

	l.reopen(l.fs, func() {})
	defer l.db.Close()
	if err := errors.Join(batch(l).Commit(), l.db.Flush()); !errors.Is(err, disk.ErrFailed) || !corrupt.Load() {
		t.Errorf("the write ends with %v; corruption is reported: %v", err, corrupt.Load())
	}
}
