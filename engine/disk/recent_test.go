package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// textsOf are commits as text.
func textsOf(commits []recentCommit) (texts []string) {
	for _, c := range commits {
		texts = append(texts, string(c.batch))
	}
	return texts
}

// TestRecentCommits writes commits and turns, and reads what a run has left.
func TestRecentCommits(t *testing.T) {
	long := strings.Repeat("long", keptRoom)
	for _, c := range []struct {
		name  string
		steps string // words are commits; / begins a turn, and . ends it
		want  string
	}{
		{"nothing", "", ""},
		{"one file", "a b c", "a b c"},
		{"a turn under way", "a b / c", "a b c"},
		{"no second turn before the first is over", "a b / c / d", "a b c d"},
		{"a turn that is over, with what is left behind it", "a b c / d e . / f", "d e f"},
		{"one that has just begun", "a b / c d . /", "a b c d"},
		{"a long one", "a LONG b", "a LONG b"},
	} {
		fs := vfs.NewMem()
		r := recent{fs: fs, store: 7, run: 3}
		if err := r.begin(); err != nil {
			t.Fatal(err)
		}
		for _, step := range strings.Fields(c.steps) {
			switch step {
			case "/":
				r.beginTurn()
			case ".":
				r.turning = false
			default:
				r.add([]byte(strings.ReplaceAll(step, "LONG", long)))
			}
		}
		if err := r.close(); err != nil {
			t.Fatal(err)
		}
		got := strings.ReplaceAll(strings.Join(textsOf(readRecent(fs, "", 7, 3)), " "), long, "LONG")
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if others := slices.Concat(readRecent(fs, "", 7, 2), readRecent(fs, "", 8, 3)); len(others) > 0 {
			t.Errorf("%s: another run or store has %d commits", c.name, len(others))
		}
	}
}

// TestRecentCommitsAreTorn damages a file at each place: what stands before the damage is read, and nothing else.
func TestRecentCommitsAreTorn(t *testing.T) {
	const each = recentHead + 5
	write := func(damaged int) []recentCommit {
		fs := vfs.NewMem()
		r := recent{fs: fs, store: 7, run: 3}
		err := r.begin()
		for i := range 4 {
			r.add(fmt.Appendf(nil, "text%d", i))
		}
		one := make([]byte, 1)
		_, readErr := r.files[0].ReadAt(one, int64(damaged))
		one[0]++
		_, writeErr := r.files[0].WriteAt(one, int64(damaged))
		if err = errors.Join(err, readErr, writeErr, r.close()); err != nil {
			t.Fatal(err)
		}
		return readRecent(fs, "", 7, 3)
	}
	for at := range 4 * each {
		if got := write(at); len(got) != at/each {
			t.Errorf("with byte %d damaged: %q", at, textsOf(got))
		}
	}
}

// TestWhatTheLogLacks finds where recent commits go on from the log.
func TestWhatTheLogLacks(t *testing.T) {
	for _, c := range []struct {
		name, all string // the commits of a run
		from      int    // of the first that is recent
		log       string // what the log has; . is of another run, or no commit
		want      string
	}{
		{"the log has all", "a b c d", 1, ". a b . c d", ""},
		{"it lacks the last", "a b c d", 1, ". a b . c", "d"},
		{"it ends before the first recent one", "a b c d", 2, "a b", "c d"},
		{"it ends earlier", "a b c d", 2, "a", ""},
		{"it has none of the run", "a b c d", 2, ".", ""},
		{"the run has only recent ones, and the log none", "a b", 0, ".", "a b"},
		{"two are alike", "a x b x c", 0, "a x b x", "b x c"},
	} {
		fs := vfs.NewMem()
		r := recent{fs: fs, store: 7, run: 3}
		if err := r.begin(); err != nil {
			t.Fatal(err)
		}
		for i, commit := range strings.Fields(c.all) {
			if i == c.from && i > 0 {
				r.beginTurn()
				r.turning = false
				r.beginTurn()
			}
			r.add([]byte(commit))
		}
		if err := r.close(); err != nil {
			t.Fatal(err)
		}
		f := follow(readRecent(fs, "", 7, 3))
		for _, commit := range strings.Fields(c.log) {
			f.pass([]byte(commit))
		}
		if got := strings.Join(textsOf(f.missing()), " "); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// TestKilledProcess takes the files of a store as the kernel has them while it is at work: they have all that was
// committed.
func TestKilledProcess(t *testing.T) {
	dir, left := t.TempDir(), filepath.Join(t.TempDir(), "left")
	o := testOptions(t, vfs.Default)
	o.Dir, o.DirtyBytes = dir, 1<<20
	d := open(t, o)
	defer closeDisk(t, d)
	key := object.Key{Name: "k"}
	at := row.PlaceOf(key)
	name := row.AppendKeyAt(nil, at, key)
	for i := range 50 {
		b := d.NewBatch()
		err := errors.Join(b.PutObject(at, name, cache.NewRecord(key, 1, fmt.Append(nil, i))),
			b.Set([]byte(row.CellsPrefix+"x"), fmt.Append(nil, i)), d.Apply(b), b.Close())
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(left, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	o.Dir = left
	again := open(t, o)
	defer closeDisk(t, again)
	if got, cell := value(t, again, string(name)), value(t, again, row.CellsPrefix+"x"); got != "49" || cell != "49" {
		t.Errorf("the rows are %q and %q", got, cell)
	}
}

// A turn answers all calls for a sync that the full file has made.
func TestFullFileCallsForOneSync(t *testing.T) {
	r := recent{fs: vfs.NewMem(), full: make(chan struct{}, 1)}
	if err := r.begin(); err != nil {
		t.Fatal(err)
	}
	r.add(make([]byte, recentBytes))
	<-r.full
	r.add([]byte("while the sync is about to begin"))
	if !r.beginTurn() || len(r.full) > 0 {
		t.Errorf("after the turn %d calls are left", len(r.full))
	}
}

// killedCopy opens the files of a running store as a killed process would have left them.
func killedCopy(t *testing.T, d *Disk, o Options) *Disk {
	t.Helper()
	left := filepath.Join(t.TempDir(), "left")
	for { // a flush or compaction may remove a file, or add one, during the copy
		before := d.db.Metrics()
		err := os.CopyFS(left, os.DirFS(o.Dir))
		after := d.db.Metrics()
		quiet := before.Flush.NumInProgress+before.Compact.NumInProgress == 0 &&
			before.Flush.Count == after.Flush.Count && before.Compact.Count == after.Compact.Count
		if err == nil && quiet {
			break
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		if err := os.RemoveAll(left); err != nil {
			t.Fatal(err)
		}
	}
	o.Dir = left
	return open(t, o)
}

// A commit survives a kill whatever came before it.
func TestKillAfterUnusualCommits(t *testing.T) {
	commit := func(t *testing.T, d *Disk, key string, size int) {
		b := d.NewBatch()
		err := b.Set([]byte(row.CellsPrefix+key), make([]byte, size))
		if err = errors.Join(err, d.Apply(b), b.Close()); err != nil {
			t.Fatal(err)
		}
	}
	for name, before := range map[string]func(*testing.T, *Disk) error{
		"one that Pebble empties": func(t *testing.T, d *Disk) error {
			commit(t, d, "large", memTableBytes/2+1)
			return d.Sync()
		},
		"one that does not fit into recent": func(t *testing.T, d *Disk) error {
			commit(t, d, "large", mostRecentBytes)
			return nil
		},
		"one whose log file is gone": func(t *testing.T, d *Disk) error {
			commit(t, d, "small", 1)
			return errors.Join(d.Sync(), d.Flush(), d.releaseLogs(d.logs.newest.Load()))
		},
		"a failed write to recent": func(_ *testing.T, d *Disk) error {
			d.commit.Lock()
			defer d.commit.Unlock()
			err := d.recent.mapped[d.recent.turn].close()
			d.recent.mapped[d.recent.turn] = nil
			d.recent.files[d.recent.turn] = unwritable{d.recent.files[d.recent.turn]}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t, vfs.Default)
			o.Dir, o.Sync = t.TempDir(), SyncNever
			d := open(t, o)
			defer closeDisk(t, d)
			for range 2 { // the run's first commit leaves both files
				commit(t, d, "first", 1)
				if err := d.Sync(); err != nil {
					t.Fatal(err)
				}
			}
			if err := before(t, d); err != nil {
				t.Fatal(err)
			}
			commit(t, d, "last", 3)
			again := killedCopy(t, d, o)
			defer closeDisk(t, again)
			if got := value(t, again, row.CellsPrefix+"last"); got != "\x00\x00\x00" {
				t.Errorf("the last commit left %q", got)
			}
		})
	}
}

// unwritable is a file on a full disk.
type unwritable struct{ File }

func (unwritable) WriteAt([]byte, int64) (int, error) { return 0, errors.New("no space left") }

// After a power loss the files may hold commits far older than the log. Replaying those would undo later ones.
func TestStaleRecentCommitsAreNotReplayed(t *testing.T) {
	f := follow([]recentCommit{{number: 0, sum: 1}, {number: 1, sum: 2}})
	f.passNumber(40)
	if missing := f.missing(); len(missing) > 0 {
		t.Errorf("%d commits would be replayed", len(missing))
	}
}
