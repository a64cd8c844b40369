package storage

import (
	"fmt"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// redoTrees exceeds what a checkpoint prepares at once.
const redoTrees = 2 * rootsTogether

func (m *model) changeTrees(trees, times int) {
	for i := range trees * times {
		b := m.db.NewBatch()
		m.change(&b, fmt.Sprint("tree", i%trees), true)
		must(m.t, b.Commit())
	}
}

// reopen crashes the store, and calls early before the background work of the new one starts.
func (m *model) reopen(fs *disktest.Mem, early func()) *disktest.Mem {
	must(m.t, m.db.Sync())
	o := m.db.options
	fs = disktest.Crash(fs, 0, nil)
	o.FS = fs
	must(m.t, m.db.Close())
	_, err := Open(o, func(db *DB) error {
		m.db = db
		early()
		return nil
	})
	must(m.t, err)
	return fs
}

func (m *model) wantContent(from Scanner, want fingerprint) {
	m.t.Helper()
	if _, got := read(m.t, from); got != want {
		m.t.Error("the content differs")
	}
}

func countRedo(db *DB) (n int, longest entryCount) {
	for _, p := range db.data.Load().partitions {
		for _, t := range p.trees {
			if t.redo != nil {
				n, longest = n+1, max(longest, t.redoChanges)
			}
		}
	}
	return n, longest
}

// lookUpTrees checks the size of every tree that a way to read returns.
func (m *model) lookUpTrees() {
	for name, entries := range m.want {
		key, want := Objects.Key(object.Key{Name: name}), int64(-1)
		for _, value := range entries {
			want += int64(min(len(value), 1))
		}
		check := func(r Record) {
			if r.Tree != nil && r.Tree.Len() != want {
				m.t.Errorf("%s has %d entries, want %d", name, r.Tree.Len(), want)
			}
		}
		b := m.db.NewBatch()
		l, r := b.Latched(), Record{}
		l.Cover([]Key{key})
		l.Get(&key, &r)
		check(r)
		l.Release()
		cached := m.db.GetIfTree(&key, nil)
		r, _ = m.db.Get(&key, nil) // an error is fatal
		for _, r := range []Record{cached, r} {
			check(r)
			r.Release()
		}
	}
}

var firstUses = map[string]func(*model){
	"nothing":    func(*model) {},
	"scan":       func(m *model) { m.wantContent(m.db, m.sum) },
	"lookups":    func(m *model) { m.lookUpTrees() },
	"commits":    func(m *model) { m.changeTrees(redoTrees/2, 1) },
	"checkpoint": func(m *model) { must(m.t, m.db.Checkpoint()) },
	"all at once": func(m *model) {
		var readers sync.WaitGroup
		defer readers.Wait()
		readers.Go(m.lookUpTrees)
		readers.Go(func() { m.wantContent(m.db, m.sum) })
		must(m.t, m.db.Checkpoint())
	},
	"snapshot": func(m *model) {
		s, want := m.db.Snapshot(nil), m.sum
		m.changeTrees(redoTrees/2, 1)
		must(m.t, m.db.Clear())
		m.want, m.sum = content{}, 0
		must(m.t, m.db.Checkpoint())
		m.wantContent(s, want)
		must(m.t, s.Close())
	},
	"failed checkpoint": func(m *model) {
		m.db.beginCheckpoint().abort()
		must(m.t, m.db.Checkpoint())
	},
}

// The store opens before its trees have their logged changes. Nothing that uses them first can tell.
func TestTreesAreRecoveredOnDemand(t *testing.T) {
	for name, use := range firstUses {
		t.Run(name, func(t *testing.T) {
			m, fs := newModel(t, 5, true), disktest.NewCrashable()
			m.db = open(t, fs, 2, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 1<<30, 1<<30 })
			m.changeTrees(redoTrees, 1)
			must(t, m.db.Checkpoint())
			m.changeTrees(redoTrees, 2)
			m.changeTrees(1, maxDeferredChanges/4)
			fs = m.reopen(fs, func() {
				if n, longest := countRedo(m.db); n < redoTrees*9/10 || longest > maxDeferredChanges {
					t.Errorf("%d trees have a redo, of up to %d changes", n, longest)
				}
				use(m)
			})
			m.reopen(fs, func() {})
			m.wantContent(m.db, m.sum)
			must(t, m.db.Close())
		})
	}
}

func TestAReaderOvertakenByClearDoesNotReadDeletedPages(t *testing.T) {
	m, fs := newModel(t, 5, true), disktest.NewCrashable()
	m.db = open(t, fs, 1, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 1<<30, 1<<30 })
	createTree(t, m.db, 1000, 10)
	must(t, m.db.Checkpoint())
	b := m.db.NewBatch()
	b.EditTree(0, 1000)
	b.Delete("5")
	must(t, b.Commit())
	m.reopen(fs, func() {
		d := m.db.data.Load()
		tree := d.openTree(0, 1000)
		if tree.redo == nil || tree.Current().Len() != 10 { // only the root is read
			t.Fatal("the tree has its changes already")
		}
		must(t, m.db.Clear())
		must(t, m.db.Checkpoint())
		d.redo(tree, false) // a missing page is fatal
	})
	must(t, m.db.Close())
}
