package ranks

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/overlay"
	"github.com/kindredkv/kindred/engine/row"
)

// list is the elements of a list in rows, changed by batches as an applier changes them.
type list struct {
	t    *testing.T
	disk *disk.Disk
	held Held
	rows Rows
	size int
}

func open(t *testing.T) *list {
	t.Helper()
	d := disktest.Open(t, disktest.New(), time.Now)
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	l := &list{t: t, disk: d}
	l.held.Control = func(f func()) bool { f(); return true }
	l.rows = Rows{
		disk.Rows{Disk: d, Generation: row.Generation{Slot: 1, At: 9}, Fail: func(err error) { t.Error(err) }}, &l.held,
	}
	return l
}

func position(i int) object.CellName { return object.CellName(fmt.Sprintf("%c%08d", object.List, i)) }

// push adds elements at the end, in one batch.
func (l *list) push(n int, failure error) {
	l.t.Helper()
	versions := []causal.Version{{Dot: causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: 1}}}
	var changed overlay.Rows
	var counts overlay.Counts
	b := l.disk.NewBatch()
	for i := range n {
		name := position(l.size + i)
		changed.Changes.Set(name, versions)
		counts.Change(object.List) // nobody has made any
		if err := b.Set(l.rows.AppendCell(nil, name), object.AppendVersions(nil, versions)); err != nil {
			l.t.Fatal(err)
		}
	}
	commit := func() error {
		if failure != nil {
			return failure
		}
		l.size += n
		return l.disk.ApplyLazily(b)
	}
	change := Change{Of: l.rows.At, Rows: &changed.Changes, Counts: &counts}
	if err := l.held.Commit(commit, slices.Values([]Change{change})); !errors.Is(err, failure) {
		l.t.Fatal(err)
	}
	if err := b.Close(); err != nil {
		l.t.Fatal(err)
	}
}

// expect looks the ranks of the first and the last element up.
func (l *list) expect(what string) {
	l.t.Helper()
	w, rows, done := l.rows.Ranks(object.List)
	defer done()
	for _, i := range []int{0, l.size - 1} {
		if got := w.Rank(string(position(i)[1:]), kind.WalkOf(rows, object.List)); got != int64(i) {
			l.t.Errorf("%s: element %d has rank %d", what, i, got)
		}
	}
}

func TestCountsAreMadeAndGivenUp(t *testing.T) {
	l := open(t)
	l.push(500, nil)
	if l.held.Have(l.rows.At, object.List) {
		t.Error("there are counts that nobody has asked for")
	}
	l.expect("made")
	if !l.held.Have(l.rows.At, object.List) {
		t.Error("counts are not kept")
	}
	l.push(3, nil)
	l.expect("made again")
	l.push(3, errors.New("refused"))
	l.expect("after a failure")
	err := l.held.Commit(func() error { return nil },
		slices.Values([]Change{{Dropped: []row.Generation{l.rows.Generation}}}))
	if err != nil {
		t.Fatal(err)
	}
	if l.held.Find(l.rows.At, object.List) != nil {
		t.Error("the counts of a dropped generation are kept")
	}
}

// Elements that come while others are counted are counted, too: many beside the applier, the last in it.
func TestWritesWhileCountsAreMade(t *testing.T) {
	l := open(t)
	l.push(1000, nil)
	l.held.Control = func(f func()) bool {
		l.push(10, nil) // the applier is at another batch first
		f()
		return true
	}
	l.expect("made beside writes")
	l.held.Clear()
	l.held.Control = func(func()) bool { return false }
	var failed error
	l.rows.Fail = func(err error) { failed = err }
	if _, _, done := l.rows.Ranks(object.List); !errors.Is(failed, disk.ErrClosed) {
		t.Errorf("the applier has ended: %v", failed)
	} else {
		done()
	}
}
