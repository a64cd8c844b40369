package storage

import (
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
