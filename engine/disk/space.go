package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// space is the room on the store's disk. What is free of it is parted in two:
//
//   - The headroom is for compactions: they write what is left of some files before they remove these. When it is
//     touched the store is short of room, and refuses what adds until there is room again.
//   - The reserve is files that hold nothing. One of them is removed when the disk refuses a write that cannot wait: of
//     a log, of a memtable or of what says which files belong together. So a store goes on, and opens, on a disk that
//     others have filled.
//
// A compaction that finds no room is given up and tried again later; it never takes the reserve.
type space struct {
	fs  vfs.FS
	dir string
	log *slog.Logger

	short   atomic.Bool   // what adds is refused
	free    atomic.Int64  // as of the last look
	until   atomic.Int64  // bytes that may be written before the next look
	starved atomic.Bool   // a compaction has just failed for want of room
	passing atomic.Int64  // what compactions have written whose old files are there still
	refused atomic.Uint64 // tasks, since the store was opened
	// removed is about what went while the store was short, and lacking how much more room it takes for that to end.
	removed, lacking atomic.Int64
	compacting       atomic.Bool // compactEmptied is at work

	mu   sync.Mutex // guards held and looks
	held int        // files of the reserve
}

const (
	// reserveFiles is of how many files the reserve is.
	reserveFiles = 8
	reserveName  = "reserve-%d"
	// headroomShare and reserveShare are the shares of a small disk, one in so many.
	headroomShare, reserveShare = 8, 16
	// mostHeadroom is what the largest compaction writes: level 0 and the base level.
	mostHeadroom = 512 << 20
	// mostReserve is what all memtables take when they are flushed, and half as much for logs.
	mostReserve = (memTableLimit + memTableLimit/2) * memTableBytes
)

// spaceOf is how a disk of so many bytes is parted.
func spaceOf(total int64) (headroom, reserveFile int64) {
	return min(total/headroomShare, mostHeadroom), min(total/reserveShare, mostReserve) / reserveFiles
}

// begin finds what an earlier run has reserved. It reports false where nobody can tell how much room there is.
func (p *space) begin(o *Options) bool {
	p.fs, p.dir, p.log = o.FS, o.Dir, o.Logger
	p.until.Store(math.MaxInt64)
	if _, err := p.fs.GetDiskUsage(p.dir); err != nil {
		return false
	}
	for i := range reserveFiles {
		if _, err := p.fs.Stat(p.file(i)); err != nil {
			break
		}
		p.held++
	}
	p.look()
	return true
}

func (p *space) file(i int) string { return p.fs.PathJoin(p.dir, fmt.Sprintf(reserveName, i+1)) }

// wrote counts what was written, and looks again before that can have filled the disk.
func (p *space) wrote(n int) {
	if p.until.Add(-int64(n)) < 0 {
		p.look()
	}
}

// compacted counts what a compaction has written, or removed when negative. It never writes more than it removes in the
// end.
func (p *space) compacted(n int64) {
	if p.passing.Add(n) < 0 {
		p.passing.Store(0)
	}
}

// look finds out whether the store is short of room. Where there is enough it makes the reserve whole.
func (p *space) look() {
	p.mu.Lock()
	defer p.mu.Unlock()
	usage, err := p.fs.GetDiskUsage(p.dir)
	if err != nil {
		p.until.Store(math.MaxInt64)
		return
	}
	headroom, file := spaceOf(int64(usage.TotalBytes))
	free := int64(usage.AvailBytes)
	spare := free + p.passing.Load() - int64(reserveFiles-p.held)*file
	was := p.short.Load()
	enough := headroom
	if was {
		enough += headroom / 4 // so that it does not change with every write
	}
	short := spare < enough
	p.short.Store(short)
	p.free.Store(free)
	p.lacking.Store(enough - spare)
	p.until.Store(min(max(spare-headroom, headroom/4), headroom) / 2) // others write too
	switch {
	case short && !was:
		p.removed.Store(0)
		p.log.Error("the disk is nearly full: what adds to the store is refused until there is room again, what "+
			"removes is taken",
			"dir", p.dir, "free", free, "needed", headroom)
	case !short && was:
		p.log.Warn("the disk has room again, all writes are taken",
			"dir", p.dir, "free", free, "refused", p.refused.Load())
	}
	for !short && p.held < reserveFiles {
		if err := p.reserve(p.held, file); err != nil {
			p.log.Warn("no room could be reserved on the disk", "error", err)
			return
		}
		p.held++
	}
}

// reserve makes a file of the reserve.
func (p *space) reserve(i int, size int64) error {
	f, err := p.fs.Create(p.file(i), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err = errors.Join(f.Preallocate(0, size), f.Close()); err != nil {
		return errors.Join(err, p.fs.Remove(p.file(i)))
	}
	return nil
}

// release gives a part of the reserve to a write that the disk has refused.
func (p *space) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held == 0 {
		return
	}
	if err := p.fs.Remove(p.file(p.held - 1)); err != nil {
		p.log.Error("reserved room could not be given back", "error", err)
		return
	}
	p.held--
	p.short.Store(true)
	p.log.Error("the disk is full: the store takes of its reserve", "dir", p.dir, "left", p.held, "of", reserveFiles)
}

// tight reports that a compaction must stop, for the rest is for what cannot wait.
func (p *space) tight() bool {
	if !p.short.Load() {
		return false
	}
	usage, err := p.fs.GetDiskUsage(p.dir)
	if err != nil {
		return false
	}
	_, file := spaceOf(int64(usage.TotalBytes))
	return int64(usage.AvailBytes) < 2*file
}

// init begins without a bound, for disks of which nobody can tell how much room they have.
func (p *space) init() { p.until.Store(math.MaxInt64) }

// Short reports that the disk is nearly full: what adds to the store must be refused.
func (d *Disk) Short() bool { return d.space.short.Load() }

// LookForRoom finds out how much room there is, as the store does each second.
func (d *Disk) LookForRoom() { d.space.look() }

// NoteRefused counts a task that was refused for lack of room.
func (d *Disk) NoteRefused() { d.space.refused.Add(1) }

// NoteRemoved counts about how many bytes went while the store is short.
func (d *Disk) NoteRemoved(bytes int64) { d.space.removed.Add(bytes) }

// NoteEmptied says that all rows went.
func (d *Disk) NoteEmptied() {
	d.space.removed.Store(math.MaxInt64 / 2)
	d.compactEmptied()
}

// full reports whether an error says that a disk has no room.
func full(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
