package disk

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// holdHelper has no helper come for the queue of a store.
func holdHelper(d *Disk) { d.queue.start = func(func()) {} }

// openQueueing opens a store that queues all commits, and whose helper is late.
func openQueueing(t *testing.T, o Options) *Disk {
	t.Helper()
	o.QueuedRows = 1
	d := open(t, o)
	holdHelper(d)
	d.queue.walked.Store(false)
	return d
}

func queued(d *Disk) int { return int(d.queue.in.Load() - d.queue.out.Load()) }

// found is a row as points finds it.
func found(t *testing.T, points *Points, key string) string {
	t.Helper()
	iter, err := points.For([]byte(key))
	if err != nil {
		t.Fatal(err)
	}
	if !iter.Find([]byte(key)) {
		return ""
	}
	row, err := iter.Row()
	if err != nil {
		t.Fatal(err)
	}
	return string(row)
}

// TestPointsWaitOnlyForTheirRows: a row that no queued commit changes is read at once, and any other is up to date.
func TestPointsWaitOnlyForTheirRows(t *testing.T) {
	d := openQueueing(t, testOptions(t, vfs.NewMem()))
	defer closeDisk(t, d)
	points := Points{Disk: d}
	defer points.Close()
	expect := func(key, want string, left int) {
		t.Helper()
		if got := found(t, &points, key); got != want || queued(d) != left {
			t.Errorf("%s is %q with %d commits queued, want %q with %d", key, got, queued(d), want, left)
		}
	}
	put(t, d, "a", "1")
	expect("b", "", 1)
	expect("a", "1", 0)

	put(t, d, "b", "2")
	expect("a", "1", 1)
	if err := d.queue.catchUp(); err != nil {
		t.Fatal(err)
	}
	expect("b", "2", 0) // the commit has left the queue, and the open iterator lacks it

	b := d.NewBatch()
	if err := errors.Join(b.DeleteRange([]byte("a"), []byte("c")), d.Apply(b), b.Close()); err != nil {
		t.Fatal(err)
	}
	expect("a", "", 0)
}

// TestWhatIsDurableIncludesTheQueue: each way to the disk takes the queued commits along.
func TestWhatIsDurableIncludesTheQueue(t *testing.T) {
	for name, durable := range map[string]func(*Disk) error{
		"a sync":  (*Disk).Sync,
		"a flush": (*Disk).Flush,
		"a fact":  func(d *Disk) error { return d.SaveMeta("filled", []byte{1}) },
		"a synced commit": func(d *Disk) error {
			b := d.NewBatch()
			return errors.Join(b.Set([]byte("other"), nil), d.ApplySynced(b), b.Close())
		},
		"the end of a log": func(d *Disk) error { return d.releaseLogs(d.logs.newest.Load() + 1) },
	} {
		fs := vfs.NewCrashableMem()
		d := openQueueing(t, testOptions(t, fs))
		put(t, d, "row", "kept")
		if err := durable(d); err != nil {
			t.Fatal(err)
		}
		left := fs.CrashClone(vfs.CrashCloneCfg{})
		closeDisk(t, d)
		again := open(t, testOptions(t, left))
		if got := value(t, again, "row"); got != "kept" {
			t.Errorf("after %s and a loss of power the row is %q", name, got)
		}
		closeDisk(t, again)
	}
}

// TestKilledWithAQueue: the log has some commits, and others are queued. Commits that are alike are told apart.
func TestKilledWithAQueue(t *testing.T) {
	fs := vfs.NewCrashableMem()
	d := openQueueing(t, testOptions(t, fs))
	for i, text := range strings.Fields("x y x y x z") {
		if put(t, d, "row", text); i < 3 {
			if err := d.Sync(); err != nil {
				t.Fatal(err)
			}
		}
	}
	left := fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: d.options.Random})
	closeDisk(t, d)
	again := open(t, testOptions(t, left))
	defer closeDisk(t, again)
	if got := value(t, again, "row"); got != "z" {
		t.Errorf("the row is %q, want z", got)
	}
}

// TestTheQueueIsBounded: the committer does what a late helper has left.
func TestTheQueueIsBounded(t *testing.T) {
	for _, c := range []struct{ bytes, commits, most int }{
		{1, 2 * mostQueuedRows, mostQueuedRows},
		{mostQueuedBytes / 8, 20, 7},
		{mostQueuedBytes, 2, 0},
	} {
		d := openQueueing(t, testOptions(t, vfs.NewMem()))
		most := 0
		for i := range c.commits {
			put(t, d, fmt.Sprint(i), strings.Repeat("x", c.bytes))
			most = max(most, queued(d))
		}
		if most != c.most {
			t.Errorf("of rows of %d bytes %d were queued, want %d", c.bytes, most, c.most)
		}
		closeDisk(t, d)
	}
}

// TestWalkersHaveCommitsGoPastTheQueue: after a walk some commits are not queued.
func TestWalkersHaveCommitsGoPastTheQueue(t *testing.T) {
	d := openQueueing(t, testOptions(t, vfs.NewMem()))
	defer closeDisk(t, d)
	put(t, d, "a", "1")
	iter, err := d.Iter([]byte("a"), []byte("b"))
	if err != nil {
		t.Fatal(err)
	}
	if !iter.First() {
		t.Error("the walk lacks a commit")
	}
	if err := iter.Close(); err != nil {
		t.Fatal(err)
	}
	for range directBatches + 2 {
		put(t, d, "a", "2")
	}
	if queued(d) != 2 {
		t.Errorf("%d commits are queued, want 2", queued(d))
	}
}

// TestNoOldRowsAfterAFailure: a store that has failed with commits in its queue does not show what they have replaced.
func TestNoOldRowsAfterAFailure(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.Fatal = func(error) {}
	d := openQueueing(t, o)
	defer closeDisk(t, d)
	put(t, d, "a", "1")
	d.Fail(errors.New("the disk is gone"))
	if row, err := d.Get([]byte("a")); !errors.Is(err, ErrFailed) {
		t.Errorf("the row is read as %q, %v", row, err)
	}
}
