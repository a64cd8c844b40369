package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// space tracks the free space of the store's disk, and sets two parts of it aside:
//
//   - The headroom is for checkpoints and compactions, which write new files before old ones are deleted. Once data
//     reaches it the disk is nearly full, and the store refuses writes that add data.
//   - The reserve consists of placeholder files. One is deleted when the disk refuses a write that cannot wait, of the
//     log or the manifest. This lets a store run, and open, on a disk that other programs have filled.
//
// The free space that the system reports may ignore a limit, such as a quota or the number of inodes. Once a write has
// exceeded one, the disk counts as having no free space until a trial allocation succeeds.
type space struct {
	fs     FS // does not wait for descriptors, because writes to the log check the space
	dir    string
	logger *slog.Logger

	total, free atomic.Int64 // as of the last check; 0 if unknown
	nearlyFull  atomic.Bool
	overLimit   atomic.Bool   // the reserve was used despite free space, and no trial allocation has succeeded since
	untilCheck  atomic.Int64  // bytes that may be written before the next check
	starved     atomic.Bool   // a compaction has just failed for lack of space
	transient   atomic.Int64  // output of compactions whose inputs still exist
	refused     atomic.Uint64 // writes, since Open
	spare       atomic.Int64  // see Space

	mu       sync.Mutex // guards reserved, and serializes checks
	reserved int        // the number of reserve files
}

const (
	reserveFiles = 8
	reserveName  = "reserve-%d"
	// urgentFiles is the free space, in reserve files, that is left to writes that cannot wait.
	urgentFiles = 2
	// The headroom and the reserve are these fractions of the disk, up to their maximums.
	headroomDivisor, reserveDivisor = 8, 16
	maxHeadroom, maxReserve         = 512 << 20, 96 << 20
)

// findReserve finds the reserve of an earlier run. It changes no files.
func (s *space) findReserve() {
	for ; s.reserved < reserveFiles+urgentFiles; s.reserved++ {
		if _, err := s.fs.Stat(s.reservePath(s.reserved)); err != nil {
			break
		}
	}
}

func (s *space) headroom() int64 { return min(s.total.Load()/headroomDivisor, maxHeadroom) }

func (s *space) reserveFileBytes() int64 { return reserveFileBytesOf(s.total.Load()) }

func reserveFileBytesOf(total int64) int64 {
	return min(total/reserveDivisor, maxReserve) / reserveFiles
}

func (s *space) reservePath(i int) string { return s.fs.PathJoin(s.dir, fmt.Sprintf(reserveName, i+1)) }

// wrote counts written bytes, and checks the free space before they can have filled the disk.
func (s *space) wrote(n int) {
	if s.untilCheck.Add(-int64(n)) < 0 {
		s.check()
	}
}

// compacted counts bytes that a compaction has written or, if negative, deleted.
func (s *space) compacted(n int64) {
	if s.transient.Add(n) < 0 {
		s.transient.Store(0)
	}
}

// check determines whether the disk is nearly full. If it is not, check restores the reserve.
func (s *space) check() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overLimit.Load() && s.tryAllocating() {
		s.overLimit.Store(false)
	}
	usage, err := s.usage()
	if err != nil {
		s.untilCheck.Store(math.MaxInt64)
		return
	}
	s.total.Store(int64(usage.TotalBytes))
	s.free.Store(int64(usage.AvailBytes))
	spare := s.free.Load() + s.transient.Load() - int64(reserveFiles-s.reserved)*s.reserveFileBytes()
	headroom := s.headroom()
	needed := headroom
	if s.nearlyFull.Load() {
		needed += headroom / 4 // hysteresis
	}
	s.spare.Store(spare - needed)
	s.untilCheck.Store(min(max(spare-headroom, headroom/4), headroom) / 2) // other programs write too
	s.setNearlyFull(spare < needed)
	for ; spare >= needed && s.reserved < reserveFiles; s.reserved++ {
		if err := s.createReserve(s.reservePath(s.reserved), s.reserveFileBytes()); err != nil {
			s.logger.Warn("disk space could not be reserved", "error", err)
			return
		}
	}
}

// usage returns the size of the disk, and the space that is free for this store.
func (s *space) usage() (vfs.DiskUsage, error) {
	usage, err := s.fs.GetDiskUsage(s.dir)
	if s.overLimit.Load() {
		usage.AvailBytes = 0
	}
	return usage, err
}

// tryAllocating reports whether there is room for the missing reserve and the space that compactions leave free. Its
// files are named like the next ones of the reserve, so that they count as such after a crash. The caller holds s.mu.
func (s *space) tryAllocating() bool {
	const all = reserveFiles + urgentFiles
	end := s.reserved
	for end < all && s.createReserve(s.reservePath(end), s.reserveFileBytes()) == nil {
		end++
	}
	ok := end == all
	for i := end - 1; i >= s.reserved; i-- {
		ok = s.fs.Remove(s.reservePath(i)) == nil && ok
	}
	return ok
}

func (s *space) setNearlyFull(now bool) {
	switch was := s.nearlyFull.Swap(now); {
	case now && !was:
		s.logger.Error("the disk is nearly full: writes that add data are refused, deletes are accepted",
			"dir", s.dir, "free", s.free.Load(), "needed", s.headroom())
	case was && !now:
		s.logger.Warn("the disk has room again: all writes are accepted",
			"dir", s.dir, "free", s.free.Load(), "refused", s.refused.Load())
	}
}

func (s *space) createReserve(path string, size int64) error {
	f, err := Create(s.fs, path)
	if err != nil {
		return err
	}
	if err = errors.Join(f.Preallocate(0, size), f.Close()); err != nil {
		return errors.Join(err, s.fs.Remove(path))
	}
	return nil
}

// withReserve runs an operation that takes disk space. If there is none, it deletes one reserve file, provided that
// there are more than keep, and runs the operation again.
func (s *space) withReserve(keep int, operation func() error) error {
	if err := operation(); !isFull(err) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Another write may have released a file meanwhile, or a trial allocation may have held the space.
	err := operation()
	if !isFull(err) || s.reserved <= keep {
		return err
	}
	s.release(err)
	return operation()
}

// release deletes the last reserve file because of an error. The caller holds s.mu.
func (s *space) release(cause error) {
	before, _ := s.usage() // it is 0 if unknown
	if err := s.fs.Remove(s.reservePath(s.reserved - 1)); err != nil {
		s.logger.Error("reserved disk space could not be released", "error", err)
		return
	}
	if int64(before.AvailBytes) > urgentFiles*reserveFileBytesOf(int64(before.TotalBytes)) {
		s.overLimit.Store(true)
		s.logger.Error("the disk reports free space but refuses writes: check its inodes (df -i) and quotas",
			"dir", s.dir, "free", before.AvailBytes)
	}
	s.reserved--
	s.free.Store(int64(before.AvailBytes))
	s.setNearlyFull(true)
	s.logger.Error("the disk is full: the store uses its reserve",
		"dir", s.dir, "left", s.reserved, "of", reserveFiles, "error", cause)
}

// exhausted reports whether the remaining space must be left to writes that cannot wait.
func (s *space) exhausted() bool {
	if !s.nearlyFull.Load() {
		return false
	}
	usage, err := s.usage()
	return err == nil && int64(usage.AvailBytes) < urgentFiles*s.reserveFileBytes()
}

// NearlyFull reports whether writes that add data must be refused. A missing directory has no space either.
func (d *Disk) NearlyFull() bool { return d.space.nearlyFull.Load() || d.DirectoryMissing() }

// CriticallyFull reports whether less than half of the headroom is free. Even running writes should then stop.
func (d *Disk) CriticallyFull() bool { return d.NearlyFull() && d.space.free.Load() < d.Headroom()/2 }

// CheckSpace updates NearlyFull now. That also happens every second.
func (d *Disk) CheckSpace() { d.space.check() }

// Headroom returns the free space below which the disk is nearly full, or 0 if the size of the disk is unknown.
func (d *Disk) Headroom() int64 { return d.space.headroom() }

// Space is Headroom, and the bytes that may be written before the disk is nearly full. Those are negative while it is.
type Space struct{ Headroom, Spare int64 }

// Space returns the result of the latest check.
func (d *Disk) Space() Space { return Space{d.Headroom(), d.space.spare.Load()} }

// NoteRefused counts a write that was refused because the disk is nearly full.
func (d *Disk) NoteRefused() { d.space.refused.Add(1) }

func (d *Disk) spaceLoop() {
	for d.sleep(time.Second) {
		d.space.check()
	}
}
