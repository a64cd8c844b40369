package engine

import (
	"cmp"
	"errors"
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// setFree sets the free space that a one-gigabyte disk reports.
func setFree(s *Store, disk *disktest.Mem, free uint64) {
	disktest.SetFree(disk, free)
	s.db.Disk().CheckSpace()
}

// On a nearly full disk, a store accepts merges that remove data and refuses those that add, until there is space
// again.
func TestNearlyFullDisk(t *testing.T) {
	t.Run("short values", func(t *testing.T) { testShortOfRoom(t, 1<<20) })
	t.Run("long values", func(t *testing.T) { testShortOfRoom(t, 4) })
}

func testShortOfRoom(t *testing.T, longBytes int) {
	disk := disktest.NewCrashable()
	disktest.SetFree(disk, 1<<30)
	o := testOptions(t, disk)
	o.LongBytes = longBytes
	s := open(t, o)
	defer closeStore(t, s)
	key := func(name string) object.Key { return object.Key{Name: name} }
	merge := func(name string, o *object.Object) error {
		task := &Task{
			Slot: key(name).Slot(), Func: onKey{func(access *Access) { access.Merge(key(name), o) }, key(name)},
		}
		finish(s, task)
		return task.Err
	}
	first, second := written(7, 100, "some value"), written(7, 200, "value")
	removed := object.NewEdit(first, second.Cells[0].Versions[0].Dot)
	removed.Clear()
	if err := merge("old", first); err != nil {
		t.Fatal(err)
	}

	setFree(s, disk, 100<<20)
	if !s.DiskNearlyFull() {
		t.Fatal("the store has not noticed that the disk is nearly full")
	}
	if err := merge("new", second); !errors.Is(err, ErrDiskFull) {
		t.Errorf("a new value: %v", err)
	}
	if keep(t, s, key("hint"), second, "owner") {
		t.Error("a hint was kept")
	}
	if err := merge("old", removed.Result()); err != nil {
		t.Errorf("a removal: %v", err)
	}
	if o, err := s.Get(key("old")); err != nil || o != nil && !o.Tombstone() {
		t.Errorf("what was removed is there: %v %v", o, err)
	}
	if got := s.Stats(); !s.DiskNearlyFull() || got.Disk.Refused != 1 || got.Disk.Free != 100<<20 {
		t.Errorf("figures %+v", got)
	}

	setFree(s, disk, 130<<20)
	if !s.DiskNearlyFull() {
		t.Error("the state ends with the first byte of room")
	}
	setFree(s, disk, 300<<20)
	if err := merge("new", second); err != nil || s.DiskNearlyFull() {
		t.Errorf("with room again: %v", err)
	}
}

// A copy can be much larger than the request for it. It stops before it has filled the disk, and leaves nothing.
func TestLargeCopiesStopOnANearlyFullDisk(t *testing.T) {
	source, target := object.Key{Name: "{k}source"}, object.Key{Name: "{k}target"}
	run := func(s *Store, f func(*Access)) error {
		task := &Task{Slot: target.Slot(), Func: onKey{f, target}}
		finish(s, task)
		return task.Err
	}
	for name, write := range map[string]func(*testing.T, *Store) error{
		"duplicate": func(_ *testing.T, s *Store) error {
			return run(s, func(access *Access) { access.Duplicate(source, target) })
		},
		"bulk load": func(_ *testing.T, s *Store) error {
			return run(s, func(access *Access) {
				access.BulkLoad(target, func(yield func(object.CellName, []byte) bool) {
					for i := 0; i < 20_000 && yield(kind.MemberCell(fmt.Sprintf("%0100d", i)), nil); {
						i++
					}
				})
			})
		},
		"edit": func(_ *testing.T, s *Store) error {
			return run(s, func(access *Access) {
				e := access.Edit(target)
				for i := range 20_000 {
					kind.AddMember(e, fmt.Appendf(nil, "%0100d", i))
				}
			})
		},
		"from a peer": func(t *testing.T, s *Store) error {
			peer := open(t, testOptions(t, disktest.New()))
			defer closeStore(t, peer)
			writeFields(t, peer, target, 20_000)
			c := beginCopy(t, peer, s, target)
			defer c.close()
			page, _, _, err := c.from.Page(nil, "", 1<<30)
			must(t, err)
			return cmp.Or(c.to.Add(page), c.to.Finish())
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk := disktest.NewCrashable()
			disktest.SetFree(disk, 1<<30)
			s := open(t, testOptions(t, disk))
			defer closeStore(t, s)
			s.SetStandalone(true)
			writeFields(t, s, source, 20_000)

			setFree(s, disk, 60<<20)
			if err := write(t, s); !errors.Is(err, ErrDiskFull) || raw(t, s, target) != nil {
				t.Errorf("with less than half of the headroom: %v", err)
			}
			setFree(s, disk, 100<<20)
			checkTrees(t, s)
			must(t, write(t, s))
			if o := raw(t, s, target); o.Count(o.Kind()) != 20_000 {
				t.Errorf("with more than half, the copy has %d elements", o.Count(o.Kind()))
			}
		})
	}
}
