package storage

import (
	"encoding/binary"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// The steps are: put, delete, a checkpoint, an unfinished one, and a kill with a restart.
func TestOnlySavedKeysNeedADeletion(t *testing.T) {
	for steps, deletions := range map[string]int{
		"pd": 0, "ppd": 0, "pcdcpd": 0, "pcd": 1, "pcpd": 1, "pcdpd": 1, "pud": 1, "pukd": 1, "pudk": 1, "pckpd": 1,
	} {
		fs := disktest.NewCrashable()
		db, key, flags := open(t, fs, 1), Objects.Key(object.Key{Name: "k"}), Flags(0)
		for _, step := range steps {
			switch step {
			case 'p', 'd':
				b, value := db.NewBatch(), map[rune][]byte{'p': {byte(Live)}}[step]
				b.Put(&key, value, flags, 0)
				flags = FlagsOf(value)
				must(t, b.Commit())
			case 'c':
				must(t, db.Checkpoint())
			case 'u':
				c := db.beginCheckpoint()
				must(t, c.writeData())
				must(t, c.commit())
				c.abort()
			case 'k':
				must(t, db.Sync())
				fs = disktest.Crash(fs, 0, nil)
				must(t, db.Close())
				db = open(t, fs, 1)
			}
		}
		if got := db.Unsaved(); got != deletions {
			t.Errorf("%s: %d unsaved records, want %d", steps, got, deletions)
		}
		must(t, db.Checkpoint())
		if row, err := db.data.Load().readRecord(&key); row != nil || err != nil {
			t.Errorf("%s: the row is %q, %v", steps, row, err)
		}
		must(t, db.Close())
	}
}

// The deletion of a fresh record leaves nothing in memory, so a scan must not take its copy for a row on disk.
func TestAScanRevivesNoFreshRecord(t *testing.T) {
	db := open(t, disktest.New(), 1)
	defer func() { must(t, db.Close()) }()
	db.checkpoints.running.Lock()
	defer db.checkpoints.running.Unlock()
	keys, b := []Key{Objects.Key(object.Key{Name: "{k}a"}), Objects.Key(object.Key{Name: "{k}b"})}, db.NewBatch()
	for i := range keys {
		id := IndexTree + 1 + TreeID(i)
		b.EditTree(keys[i].Slot(), id)
		b.Set("entry", nil)
		b.Put(&keys[i], binary.LittleEndian.AppendUint64([]byte{byte(Live | HasTree)}, uint64(id)), 0, 0)
	}
	must(t, b.Commit())
	d := db.lock(db.allLatches())
	d.setFilter(d.block(keys[0].Group), &filter{}) // now any key may be on disk
	d.unlock(db.allLatches())

	visits := 0
	must(t, db.Scan(Objects, nil, object.Cursor{}, func(*Key, Record) bool {
		for i := 0; visits == 0 && i < len(keys); i++ {
			b.Put(&keys[i], nil, Live|HasTree, 0)
			must(t, b.Commit())
		}
		visits++
		return true
	}))
	for i := range keys {
		r, err := db.Get(&keys[i], nil)
		if r.Release(); len(r.Value) > 0 || err != nil || visits != 1 {
			t.Errorf("%s is %q after %d visits: %v", keys[i].Name, r.Value, visits, err)
		}
	}
}
