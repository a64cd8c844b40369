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

// recent is the latest commits, for a process that is killed. Pebble keeps the end of its log in memory until the next sync, and the kernel has a file that was
// written even when its writer is gone. So each commit is written here as well, without a sync, into one of two files. They are used by turns: a sync
// of the log makes what the other has needless.
//
// After a crash the log says where to go on: behind the last commit that it has. Commits follow each other by number, so what is torn or left from a former
// turn is not taken for one. Running a commit a second time, with all that follow, changes nothing.
//
// All but full belongs to the holder of Disk.commit.
type recent struct {
	fs    FS
	dir   string
	store uint64 // the number of the store
	run   uint64 // its epoch
	full  chan struct{}

	files   [2]File
	mapped  [2]mapped // the beginnings of the files, where the system can do that
	turn    int
	at      int64  // where the next commit goes; negative: nowhere, since one could not be written
	turning bool   // the other file has commits that may not be synced
	number  uint64 // of the next commit in this run
	last    uint64 // the sum of the commit before, 0 for none
	room    []byte
}

const (
	recentFiles = "recent-"
	// recentBytes is how much is written to a file until a sync comes early, and mostRecentBytes until nothing more is.
	recentBytes, mostRecentBytes = 16 << 20, 64 << 20
	// mappedShare is the share of the disk that each of the files has at once, one in so many, up to recentBytes.
	mappedShare = 256
	// recentHead is the length of what stands before a commit: numbers of 8 bytes.
	recentHead = 7 * 8
	// keptRoom is the length up to which a commit is written together with its head, in memory that is kept for the next.
	keptRoom = 64 << 10
)

func recentFile(f FS, dir string, i int) string {
	return f.PathJoin(dir, recentFiles+string(rune('1'+i)))
}

// begin makes the files empty.
func (r *recent) begin() error {
	r.at = -1
	for i := range r.files {
		file, err := r.fs.Create(recentFile(r.fs, r.dir, i), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		r.files[i] = file
	}
	if usage, err := r.fs.GetDiskUsage(r.dir); err == nil {
		for i := range r.files {
			r.mapped[i], _ = mapFile(r.files[i], min(recentBytes, int64(usage.TotalBytes/mappedShare))) // else the file is written
		}
	}
	r.at = 0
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

// add writes a commit, by its encoding in the log.
func (r *recent) add(commit []byte) {
	if r.files[1] == nil {
		return
	}
	sum := xxh3.Hash(commit)
	if r.at >= 0 {
		head := r.room[:0]
		for _, n := range [...]uint64{r.store, r.run, r.number, r.last, sum, uint64(len(commit))} {
			head = binary.LittleEndian.AppendUint64(head, n)
		}
		head = binary.LittleEndian.AppendUint64(head, xxh3.Hash(head))
		r.room = head[:0]
		if err := r.write(head, commit); err != nil {
			r.at = -1 // until the next turn, for commits without a gap are all that counts
		}
	}
	r.number, r.last = r.number+1, sum
	if r.at > recentBytes && !r.turning {
		notify(r.full)
	}
	if r.at > mostRecentBytes {
		r.at = -1
	}
}

// queuedTag leads the name of a commit that is queued.
const queuedTag = 'q'

// appendName appends what tells the next commit from all others. One that is queued needs that, for Pebble has not numbered it.
func (r *recent) appendName(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(append(b, queuedTag), r.run), r.number)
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

// readRecentFile reads the commits of a file up to the first that does not follow the one before. A file that cannot be read has none.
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
		sound := n[0] == store && n[1] == run && n[6] == xxh3.Hash(b[:recentHead-8]) && n[5] <= uint64(len(b)-recentHead)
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

// pass takes note of a commit in the log.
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
