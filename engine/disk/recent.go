package disk

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/zeebo/xxh3"
)

// recent holds the latest commits for the case that the process is killed. Pebble buffers the end of its write-ahead
// log in memory until the next sync, while the kernel keeps what was written to a file even when the writer is gone.
// So each commit is first written here, without a sync, into one of two files. The files alternate: a sync of the log
// makes the other one obsolete.
//
// Invariants:
//   - An acknowledged commit is in these files or in the synced log. One that does not fit here is synced.
//   - Each commit carries its name, the run and its number in the run, both here and in the log.
//   - The retained log files contain at least one name, or else the run's first commit is still here.
//
// Recovery replays the commits after the last name in the log. Numbers are consecutive, so a torn or stale record is
// never taken for a commit.
//
// Disk.commit guards all fields but full.
type recent struct {
	fs    FS
	dir   string
	store uint64 // the number of the store
	run   uint64 // its epoch
	full  chan struct{}

	files   [2]File
	mapped  [2]mapped // the beginnings of the files, where the system can do that
	turn    int
	at      int64  // where the next commit goes
	turning bool   // the other file has commits that may not be synced
	number  uint64 // of the next commit in this run
	last    uint64 // the sum of the commit before, 0 for none
	room    []byte
}

const (
	recentFiles = "recent-"
	// recentBytes is the size of a file at which a sync comes early, and mostRecentBytes its greatest size.
	recentBytes, mostRecentBytes = 16 << 20, 64 << 20
	// mappedShare is the share of the disk that each of the files has at once, one in so many, up to recentBytes.
	mappedShare = 256
	// recentHead is the length of what stands before a commit: numbers of 8 bytes.
	recentHead = 7 * 8
	// keptRoom is the length up to which a commit is written together with its head, in memory that is kept for the
	// next.
	keptRoom = 64 << 10
)

func recentFile(f FS, dir string, i int) string {
	return f.PathJoin(dir, recentFiles+string(rune('1'+i)))
}

// begin makes the files empty.
func (r *recent) begin() error {
	for i := range r.files {
		file, err := r.fs.Create(recentFile(r.fs, r.dir, i), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		r.files[i] = file
	}
	if usage, err := r.fs.GetDiskUsage(r.dir); err == nil {
		for i := range r.files {
			// else the file is written
			r.mapped[i], _ = mapFile(r.files[i], min(recentBytes, int64(usage.TotalBytes/mappedShare)))
		}
	}
	return nil
}

func (r *recent) close() (err error) {
	for i, f := range r.files {
		if f != nil {
			err = errors.Join(err, r.mapped[i].close(), f.Close())
		}
	}
	return err
}

// remove removes the files of a store that was closed in good order.
func (r *recent) remove() (err error) {
	for i, f := range r.files {
		if f != nil {
			err = errors.Join(err, r.fs.Remove(recentFile(r.fs, r.dir, i)))
		}
	}
	return err
}

// add writes a commit in the encoding of the log. When it reports false, the caller must sync the commit and rewind.
func (r *recent) add(commit []byte) bool {
	number := r.number
	r.number++
	if r.files[1] == nil || r.at+recentHead+int64(len(commit)) > mostRecentBytes {
		return false
	}
	sum := xxh3.Hash(commit)
	head := r.room[:0]
	for _, n := range [...]uint64{r.store, r.run, number, r.last, sum, uint64(len(commit))} {
		head = binary.LittleEndian.AppendUint64(head, n)
	}
	head = binary.LittleEndian.AppendUint64(head, xxh3.Hash(head))
	r.room, r.last = head[:0], sum
	err := r.write(head, commit)
	if r.at > recentBytes && !r.turning {
		notify(r.full)
	}
	return err == nil
}

// rewind starts the current file again. All earlier commits must be synced.
func (r *recent) rewind() { r.at, r.last = 0, 0 }

// nameTag leads the name of a commit.
const nameTag = 'q'

// appendName appends the name of the next commit.
func (r *recent) appendName(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(append(b, nameTag), r.run), r.number)
}

// splitName parses what appendName has appended.
func splitName(b []byte) (run, number uint64, ok bool) {
	if len(b) == 0 || b[0] != nameTag {
		return 0, 0, false
	}
	run, n := binary.Uvarint(b[1:])
	if n <= 0 {
		return 0, 0, false
	}
	number, n = binary.Uvarint(b[1+n:])
	return run, number, n > 0
}

func (r *recent) write(head, commit []byte) error {
	file, shared, at := r.files[r.turn], r.mapped[r.turn], r.at
	r.at += int64(len(head) + len(commit))
	if r.at <= int64(len(shared)) {
		return errors.Join(shared.put(commit, at+recentHead), shared.put(head, at))
	}
	if len(commit) > keptRoom {
		if _, err := file.WriteAt(commit, at+recentHead); err != nil {
			return err
		}
	} else {
		head = append(head, commit...)
		r.room = head[:0]
	}
	_, err := file.WriteAt(head, at)
	return err
}

// beginTurn has the commits to come go to the other file. It reports false while what that has may be needed.
func (r *recent) beginTurn() bool {
	if r.turning || r.files[1] == nil {
		return false
	}
	r.turning, r.turn, r.at = true, 1-r.turn, 0
	select {
	case <-r.full: // a second sync would follow at once, and take the store for idle
	default:
	}
	return true
}

// recentCommit is a commit as it was found.
type recentCommit struct {
	number, before, sum uint64
	batch               []byte
}

// readRecent reads the commits of a run, in their order.
func readRecent(f FS, dir string, store, run uint64) []recentCommit {
	var parts [2][]recentCommit
	for i := range parts {
		parts[i] = readRecentFile(f, recentFile(f, dir, i), store, run)
	}
	first, second := parts[0], parts[1]
	if len(first) > 0 && len(second) > 0 && first[0].number > second[0].number {
		first, second = second, first
	}
	if n := len(first); n > 0 && len(second) > 0 && first[n-1].number+1 != second[0].number {
		return second
	}
	return append(first, second...)
}

// readRecentFile reads the commits of a file up to the first that does not follow the one before. A file that cannot be
// read has none.
func readRecentFile(f FS, name string, store, run uint64) (all []recentCommit) {
	file, err := f.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()
	b, err := io.ReadAll(io.NewSectionReader(file, 0, 2*mostRecentBytes))
	if err != nil {
		return nil
	}
	for len(b) >= recentHead {
		var n [recentHead / 8]uint64
		for i := range n {
			n[i] = binary.LittleEndian.Uint64(b[8*i:])
		}
		sound := n[0] == store && n[1] == run && n[6] == xxh3.Hash(b[:recentHead-8]) &&
			n[5] <= uint64(len(b)-recentHead)
		if !sound || len(all) > 0 && n[2] != all[len(all)-1].number+1 {
			break
		}
		c := recentCommit{number: n[2], before: n[3], sum: n[4], batch: b[recentHead:][:n[5]]}
		if xxh3.Hash(c.batch) != c.sum {
			break
		}
		all, b = append(all, c), b[recentHead+n[5]:]
	}
	return all
}

// follower finds where the recent commits go on from the log.
type follower struct {
	commits []recentCommit
	next    map[uint64]int // behind the commits of the log, by their sums
	at      int            // where to go on; negative while none of the log has been found

	unnumbered []byte // a commit of the log as it was in the queue
}

func follow(commits []recentCommit) *follower {
	f := &follower{commits: commits, next: map[uint64]int{}, at: -1}
	if len(commits) == 0 {
		return f
	}
	if commits[0].number == 0 {
		f.at = 0
	} else {
		f.next[commits[0].before] = 0
	}
	for i, c := range commits {
		if _, ok := f.next[c.sum]; !ok { // of two that are alike the first: one more run does no harm
			f.next[c.sum] = i + 1
		}
	}
	return f
}

// passNumber notes that the log has the commit with this number, and so all before it.
func (f *follower) passNumber(number uint64) {
	if len(f.commits) == 0 {
		return
	}
	f.at = -1
	if first := f.commits[0].number; number+1 >= first {
		f.at = int(min(number+1-first, uint64(len(f.commits))))
	}
}

// pass matches a commit of the log by its checksum. Release 046e9a8 wrote some commits without a name.
func (f *follower) pass(commit []byte) {
	if len(f.next) == 0 {
		return
	}
	at, ok := f.next[xxh3.Hash(commit)]
	if !ok && len(commit) >= batchrepr.HeaderLen {
		f.unnumbered = append(f.unnumbered[:0], commit...)
		batchrepr.SetSeqNum(f.unnumbered, 0)
		at, ok = f.next[xxh3.Hash(f.unnumbered)]
	}
	if ok {
		f.at = at
	}
}

// missing are the commits that the log lacks.
func (f *follower) missing() []recentCommit {
	if f.at < 0 {
		return nil
	}
	return f.commits[f.at:]
}

// runAgain commits what the log lacks.
func (d *Disk) runAgain(missing []recentCommit, l *logged) error {
	for _, c := range missing {
		b := d.db.NewBatch()
		err := b.SetRepr(c.batch)
		if err == nil {
			err = l.take(b)
		}
		if err == nil {
			err = d.db.Apply(b, pebble.NoSync)
		}
		if err = errors.Join(err, b.Close()); err != nil {
			return err
		}
	}
	return nil
}
