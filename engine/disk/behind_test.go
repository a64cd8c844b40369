package disk

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/internal/testkit"
)

// behindModel is a store that writes behind, with all states that it has had: after a loss of power it has one of them,
// no older than the last sync.
type behindModel struct {
	*testing.T
	*rand.Rand
	fs     *vfs.MemFS
	disk   *Disk
	rows   map[object.Key]string
	states []string
	synced int // the state that is on disk for sure
	queue  int // 0: no commit is queued, 1: all may be, 2: and no helper comes
}

func stateOf(rows map[object.Key]string) string {
	var all []string
	for key, value := range rows {
		all = append(all, fmt.Sprintf("%d:%s=%s", key.DB, key.Name, value))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (m *behindModel) open() {
	o := testOptions(m.T, m.fs)
	o.DirtyBytes, o.QueuedRows = 3000, min(m.queue, 1)
	m.disk = open(m.T, o)
	if m.queue == 2 {
		holdHelper(m.disk)
	}
}

func (m *behindModel) key() object.Key {
	return object.Key{DB: uint8(m.IntN(2)), Name: fmt.Sprintf("{%d}%d", m.IntN(4), m.IntN(6))}
}

// write commits a batch of rows that are written behind, and of some that are not.
func (m *behindModel) write() {
	b := m.disk.NewBatch()
	defer b.Close()
	err := b.Set(row.JournalKey(0, uint64(len(m.states))), nil) // as the store does with each batch
	changed := map[object.Key]bool{}
	for range 1 + m.IntN(4) {
		key := m.key()
		if changed[key] {
			continue // the applier writes each object once in a batch
		}
		changed[key] = true
		at := row.PlaceOf(key)
		name, value := row.AppendKeyAt(nil, at, key), fmt.Sprint(len(m.states), strings.Repeat("x", m.IntN(40)))
		switch m.IntN(6) {
		case 0:
			delete(m.rows, key)
			err = errors.Join(err, b.PutObject(at, name, cache.NewRecord(key, 0, nil)))
		case 1:
			m.rows[key] = value
			b.Replace(key)
			err = errors.Join(err, b.Set(name, []byte(value)))
		default:
			m.rows[key] = value
			err = errors.Join(err, b.PutObject(at, name, cache.NewRecord(key, 1, []byte(value))))
		}
	}
	m.commit(b, err)
}

// clear removes all rows of some slots.
func (m *behindModel) clear() {
	b := m.disk.NewBatch()
	defer b.Close()
	half := object.Slot(object.Slots / 2)
	err := b.DeleteRange(row.AppendPosition(nil, 0, 0), row.AppendPosition(nil, half, 0))
	b.ReplaceAll(0, half)
	maps.DeleteFunc(m.rows, func(key object.Key, _ string) bool { return key.Slot() < half })
	m.commit(b, err)
}

func (m *behindModel) commit(b *Batch, err error) {
	if err = errors.Join(err, m.disk.Apply(b)); err != nil {
		m.Fatal(err)
	}
	m.states = append(m.states, stateOf(m.rows))
}

// found is what the store has, by one of the ways to read it.
func (m *behindModel) found(way int) (rows map[object.Key]string) {
	rows = map[object.Key]string{}
	take := func(iter *Iterator, slot int) {
		for ok := iter.Seek(row.AppendPosition(nil, object.Slot(max(slot, 0)), 0)); ok &&
			string(iter.Key()) < row.CellsPrefix; ok = iter.Next() {
			at, _, key, err := row.SplitKey(iter.Key())
			value, valueErr := iter.Row()
			if err = errors.Join(err, valueErr); err != nil {
				m.Fatal(err)
			}
			if slot >= 0 && int(at) != slot {
				break
			}
			rows[key] = string(value)
		}
	}
	switch way {
	case 0: // by key
		for db := range uint8(2) {
			for i := range 24 {
				key := object.Key{DB: db, Name: fmt.Sprintf("{%d}%d", i/6, i%6)}
				stored := ""
				if r := m.disk.Dirty(key); r != nil {
					stored = string(r.Row())
				} else {
					stored = value(m.T, m.disk, string(row.AppendKey(nil, key)))
				}
				if stored != "" {
					rows[key] = stored
				}
			}
		}
	case 1: // slot by slot
		objects := m.disk.Objects()
		for i := range 4 {
			slot := object.Key{Name: fmt.Sprintf("{%d}", i)}.Slot()
			iter, err := objects.At(slot)
			if err != nil {
				m.Fatal(err)
			}
			take(iter, int(slot))
		}
		if err := objects.Close(); err != nil {
			m.Fatal(err)
		}
	default: // as of one moment
		now, err := m.disk.Moment()
		if err != nil {
			m.Fatal(err)
		}
		iter, err := now.Iter(nil, []byte(row.CellsPrefix))
		if err != nil {
			m.Fatal(err)
		}
		take(iter, -1)
		if err := errors.Join(iter.Close(), now.Close()); err != nil {
			m.Fatal(err)
		}
	}
	return rows
}

func (m *behindModel) check(way int) {
	if got := stateOf(m.found(way)); got != m.states[len(m.states)-1] {
		m.Fatalf("read in way %d after %d commits:\n%s\nwant\n%s", way, len(m.states)-1, got, m.states[len(m.states)-1])
	}
}

// crash loses power, or only the process, and opens the store again.
func (m *behindModel) crash() {
	kept := m.IntN(3) * 50
	if kept == 100 {
		m.synced = len(m.states) - 1 // the kernel has all that was acknowledged
	}
	left := m.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: kept, RNG: m.Rand})
	closeDisk(m.T, m.disk)
	m.fs = left
	m.open()
	m.rows = m.found(2)
	got := stateOf(m.rows)
	if !slices.Contains(m.states[m.synced:], got) {
		m.Fatalf("after a crash with %d commits, %d synced:\n%s\nwant\n%s",
			len(m.states)-1, m.synced, got, m.states[m.synced])
	}
	m.states, m.synced = append(m.states, got), len(m.states)
}

func TestRowsWrittenBehind(t *testing.T) {
	for run := range uint64(60) {
		m := &behindModel{
			T: t, Rand: rand.New(rand.NewPCG(testkit.Seed, run)), fs: vfs.NewCrashableMem(),
			rows: map[object.Key]string{}, states: []string{""},
		}
		m.queue = int(run % 3)
		m.open()
		for range 300 {
			switch n := m.IntN(100); {
			case n < 70:
				m.write()
			case n < 71:
				m.clear()
			case n < 85:
				m.check(n % 3)
			case n < 90:
				if err := m.disk.Flush(); err != nil {
					t.Fatal(err)
				}
			case n < 93:
				if err := m.disk.Sync(); err != nil {
					t.Fatal(err)
				}
				m.synced = len(m.states) - 1
			case n < 96:
				if err := m.disk.behind.tend(); err != nil {
					t.Fatal(err)
				}
			case n < 98:
				m.crash()
			default:
				closeDisk(t, m.disk)
				m.synced = len(m.states) - 1
				m.open()
				m.check(n % 3)
			}
		}
		closeDisk(t, m.disk)
		if t.Failed() {
			t.Fatalf("run %d", run)
		}
	}
}

// A file of the log that was let go of does not count any more, even if the loss of power brings it back.
func TestLogsThatComeBack(t *testing.T) {
	fs := vfs.NewCrashableMem()
	o := testOptions(t, fs)
	o.DirtyBytes = 1 << 20
	d := open(t, o)
	key := object.Key{Name: "k"}
	at := row.PlaceOf(key)
	name := row.AppendKeyAt(nil, at, key)
	write := func(value string) {
		t.Helper()
		b := d.NewBatch()
		err := errors.Join(b.Set(row.JournalKey(0, 1), nil),
			b.PutObject(at, name, cache.NewRecord(key, 1, []byte(value))), d.Apply(b), b.Close())
		if err != nil {
			t.Fatal(err)
		}
	}
	write("old")
	file := fmt.Sprintf("/store/%06d.log", d.logs.newest.Load())
	if err := errors.Join(d.Sync(), vfs.Copy(fs, file, "/copy")); err != nil {
		t.Fatal(err)
	}
	write("new")
	for range 3 {
		if err := errors.Join(d.Settle(), d.Flush(), d.behind.tend()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := fs.Stat(file); err == nil {
		t.Fatal("the file is there still")
	}
	left := fs.CrashClone(vfs.CrashCloneCfg{})
	closeDisk(t, d)
	if err := vfs.CopyAcrossFS(fs, "/copy", left, file); err != nil {
		t.Fatal(err)
	}
	o.FS = left
	d = open(t, o)
	defer closeDisk(t, d)
	if got := value(t, d, string(name)); got != "new" {
		t.Errorf("the value is %q", got)
	}
}
