package storage

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// commitWays are the ways to commit the updates of some keys.
var commitWays = map[string]func(m *model, names ...string){
	"batch": func(m *model, names ...string) {
		b := m.db.NewBatch()
		for _, name := range names {
			m.update(&b, name)
		}
		must(m.t, b.Commit())
	},
	"latched": func(m *model, names ...string) {
		b := m.db.NewBatch()
		l := b.Latched()
		defer l.Release()
		for _, name := range names {
			l.Cover([]Key{Objects.Key(object.Key{Name: name})})
			m.update(&b, name)
			l.Commit()
		}
	},
}

// Repeated updates log a small part of their records, and recover exactly, wherever a checkpoint falls.
func TestPatchesRecover(t *testing.T) {
	for way, commit := range commitWays {
		for name, interrupt := range map[string]func(*model){
			"nothing":    func(*model) {},
			"checkpoint": func(m *model) { must(m.t, m.db.Checkpoint()) },
			"amid a checkpoint": func(m *model) {
				c := m.db.beginCheckpoint()
				commit(m, "a")
				must(m.t, c.write())
			},
			"an aborted checkpoint": func(m *model) {
				c := m.db.beginCheckpoint()
				c.ingest = m.db.disk.NewIngest()
				c.writeGroup(&c.groups[0])
				c.abort()
				commit(m, "a", "b")
				must(m.t, m.db.Checkpoint())
			},
			"clearing": func(m *model) {
				must(m.t, m.db.Clear())
				m.want, m.sum = content{}, 0
				synctest.Wait() // for the checkpoint that follows
			},
		} {
			t.Run(way+", "+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { checkPatches(t, commit, interrupt) })
			})
		}
	}
}

func checkPatches(t *testing.T, commit func(*model, ...string), interrupt func(*model)) {
	fs := disktest.NewCrashable()
	m := &model{t: t, rng: rand.New(rand.NewPCG(1, 2)), want: content{}}
	for restart := range 3 {
		m.db = open(t, fs, 2)
		if _, got := read(t, m.db); got != m.sum {
			t.Fatalf("restart %d has changed the records", restart)
		}
		start, size := m.db.log.End(), 0
		for n := range 60 {
			commit(m, "a", "b")
			size += len(m.want["a"][""]) + len(m.want["b"][""])
			if n == 20 {
				interrupt(m)
			}
		}
		if logged := int(m.db.log.End() - start); logged > size/5 {
			t.Errorf("records of %d bytes take %d in the log", size, logged)
		}
		must(t, m.db.Sync())
		fs = disktest.Crash(fs, 0, nil)
		checkDerived(t, m.db, m.want)
		must(t, m.db.Close())
	}
}
