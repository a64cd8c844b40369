package engine

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// filled returns a disk with a store that has keys both in tables and in the WAL.
func filled(t *testing.T) *disktest.Mem {
	t.Helper()
	mem := disktest.NewCrashable()
	s := open(t, testOptions(t, mem))
	for i := range 200 {
		put(t, s, fmt.Sprint("k", i), "v")
		if i == 100 {
			if err := s.db.Checkpoint(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	left := disktest.Crash(mem, 0, nil)
	closeStore(t, s)
	return left
}

// ofStorage are the names of files that hold a store.
var ofStorage = regexp.MustCompile(`^(MANIFEST-|OPTIONS-|marker\.|[0-9]+\.)`)

func filesOf(t *testing.T, fs *disktest.Mem, dir string) (names []string) {
	t.Helper()
	all, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range all {
		if ofStorage.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}

// flip flips a bit of a file. It returns false when the file is empty.
func flip(t *testing.T, fs *disktest.Mem, name string, rng *rand.Rand) bool {
	t.Helper()
	f, err := disktest.OpenFile(fs, name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() == 0 {
		return false
	}
	at, b := rng.Int64N(info.Size()), []byte{0}
	if _, err := f.ReadAt(b, at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1 << rng.IntN(8)
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
	return f.Sync() == nil
}

// TestDamagedFiles flips bits in every file of a store, and deletes each file. The store either opens or fails with
// ErrBroken. Reads return correct data or stop the store, which then does not reopen and is quarantined. Readable but
// different options may be refused with another error, since a later version may have written them.
func TestDamagedFiles(t *testing.T) {
	flips := 20
	if testing.Short() {
		flips = 2
	}
	whole := filled(t)
	dir := testOptions(t, whole).Dir
	rng := rand.New(rand.NewPCG(1, 1))
	broken := 0
	check := func(what string, damaged *disktest.Mem) {
		t.Helper()
		o := testOptions(t, damaged)
		var fatal error
		o.Fatal = func(err error) { fatal = err }
		s, err := Open(o)
		if err == nil {
			for i := range 200 {
				got, err := s.Get(object.Key{Name: fmt.Sprint("k", i)})
				if err == nil && got != nil && string(got.Cells[0].Versions[0].Payload) != "v" {
					t.Errorf("%s: a wrong value is read", what)
				}
			}
			_ = s.Close()
			if fatal == nil {
				if strings.HasPrefix(what, "marker.manifest.") && strings.HasSuffix(what, " is gone") {
					t.Errorf("%s: what is in tables is taken for nothing", what)
				}
				return
			}
			_, err = Open(o)
		}
		if !errors.Is(err, ErrBroken) && strings.HasPrefix(what, "OPTIONS-") && err != nil {
			return
		}
		if !errors.Is(err, ErrBroken) {
			t.Errorf("%s: %v, fatal %v", what, err, fatal)
			return
		}
		broken++
		s, quarantine, err := OpenOrQuarantine(o)
		if err != nil || quarantine == "" {
			t.Fatalf("%s: not quarantined: %v", what, err)
		}
		if len(filesOf(t, damaged, quarantine)) == 0 {
			t.Errorf("%s: nothing is kept", what)
		}
		if got, err := s.Get(object.Key{Name: "k1"}); got != nil || err != nil {
			t.Errorf("%s: the new store has what the old one had: %v", what, err)
		}
		put(t, s, "new", "v")
		closeStore(t, s)
		if s, quarantine, err = OpenOrQuarantine(o); err != nil || quarantine != "" {
			t.Fatalf("%s: the new store does not open again: %v", what, err)
		}
		closeStore(t, s)
	}
	for _, name := range filesOf(t, whole, dir) {
		gone := disktest.Crash(whole, 0, nil)
		if err := gone.Remove(gone.PathJoin(dir, name)); err != nil {
			t.Fatal(err)
		}
		check(name+" is gone", gone)
		for i := range flips {
			damaged := disktest.Crash(whole, 0, nil)
			if flip(t, damaged, damaged.PathJoin(dir, name), rng) {
				check(fmt.Sprint(name, " flip ", i), damaged)
			}
		}
	}
	t.Logf("%d cases were broken", broken)
	if broken == 0 {
		t.Error("nothing was found to be broken")
	}
}

// A directory may hold other files than the store's.
func TestQuarantineKeepsOtherFiles(t *testing.T) {
	fs := filled(t)
	o := testOptions(t, fs)
	for _, name := range []string{"kindred.conf", "kindred.log", "node-id"} {
		f, err := disk.Create(fs, fs.PathJoin(o.Dir, name))
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	for range 2 {
		quarantine, err := disk.Quarantine(fs, o.Dir, o.Now())
		if err != nil || !strings.HasPrefix(fs.PathBase(quarantine), "set-aside-") {
			t.Fatal(quarantine, err)
		}
		if left := filesOf(t, fs, o.Dir); len(left) > 0 {
			t.Errorf("%v are still there", left)
		}
		s := open(t, o)
		put(t, s, "k", "v")
		closeStore(t, s)
	}
	names, _ := fs.List(o.Dir)
	for _, name := range []string{"kindred.conf", "kindred.log", "node-id"} {
		if !strings.Contains(strings.Join(names, " "), name) {
			t.Errorf("%s is gone", name)
		}
	}
}

// A store that is in use or unreadable may well be intact.
func TestOtherErrorsQuarantineNothing(t *testing.T) {
	fs := filled(t)
	o := testOptions(t, fs)
	s := open(t, o)
	if _, _, err := OpenOrQuarantine(o); !errors.Is(err, ErrLocked) {
		t.Errorf("in use: %v", err)
	}
	closeStore(t, s)
	if s, quarantine, err := OpenOrQuarantine(o); err != nil || quarantine != "" {
		t.Errorf("whole: quarantined as %q, %v", quarantine, err)
	} else {
		closeStore(t, s)
	}
	names, err := fs.List(o.Dir)
	if err != nil || strings.Contains(strings.Join(names, " "), "set-aside-") {
		t.Error("something was quarantined")
	}
}

// unlockable is a file system whose locks end in an error.
type unlockable struct {
	disk.FS
	err error
}

func (u unlockable) Lock(string) (io.Closer, error) { return nil, u.err }

// unmakeable is a file system that makes no directories, as /proc.
type unmakeable struct{ disk.FS }

func (unmakeable) MkdirAll(name string, _ os.FileMode) error {
	return &fs.PathError{Op: "mkdir", Path: name, Err: syscall.ENOENT}
}

// Any other failure to lock or create a directory is reported as it is, and quarantines nothing.
func TestOnlyHeldLocksAreInUse(t *testing.T) {
	denied := &fs.PathError{Op: "open", Path: "/data/LOCK", Err: syscall.EACCES}
	for _, c := range []struct {
		err  error
		held bool
	}{
		{syscall.EAGAIN, true},
		{syscall.EACCES, true},
		{errors.New("lock held by current process"), true},
		{syscall.ENOLCK, false},
		{denied, false},
	} {
		o := testOptions(t, unlockable{filled(t), c.err})
		_, _, err := OpenOrQuarantine(o)
		if errors.Is(err, ErrLocked) != c.held || !errors.Is(err, c.err) || errors.Is(err, ErrBroken) {
			t.Errorf("%v: %v", c.err, err)
		}
		if _, err := disk.Quarantine(o.FS, o.Dir, o.Now()); errors.Is(err, ErrLocked) != c.held ||
			!errors.Is(err, c.err) {
			t.Errorf("%v: setting aside: %v", c.err, err)
		}
	}
	o := testOptions(t, unmakeable{disktest.New()})
	if _, _, err := OpenOrQuarantine(o); !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrBroken) {
		t.Errorf("a directory that cannot be made: %v", err)
	}
}
