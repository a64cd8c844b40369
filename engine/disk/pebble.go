package disk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kindredkv/kindred/engine/row"
)

// Sizes of Pebble's parts. Keys arrive in no order, so every compaction into the base level rewrites about all of it:
// the more is gathered before, by memtables and by files of level 0, the less is written again. What bounds them is the
// processor's cache, for every step through a skip list that does not fit is a miss, and reads of keys that are not in
// the hot cache, which ask every layer of level 0.
const (
	memTableBytes  = 16 << 20
	memTableLimit  = 4
	level0Layers   = 16
	baseLevelBytes = 256 << 20
	// blockCacheBytes is what is left for blocks when there are as many memtables as there may be: Pebble takes them
	// from the block cache, and with none left every read reads filter and index from the file.
	blockCacheBytes = 32 << 20
	bloomBits       = 10
	// uncompressedLevels are those whose files do not live long enough to pay for being small.
	uncompressedLevels = 5
)

// parts are the sizes in force.
type parts struct {
	memTable, blocks, baseLevel int64
	table                       int64 // a file; 0: as Pebble has them
	level0, level0Stop          int   // layers
}

// partsOf are the sizes above, but for a store in memory with a bound. There all parts are within the bound, and so is
// what is not compacted yet: what was replaced or removed is mostly above the lowest level, which is why the others are
// small. A compaction has its tables twice until it ends.
func partsOf(o *Options) parts {
	p := parts{memTableBytes, blockCacheBytes, baseLevelBytes, 0, level0Layers, 64}
	if o.Dir != "" {
		return p.withinHeadroom(o)
	}
	if o.MemoryBytes == 0 {
		return p
	}
	return parts{
		memTable:  min(max(o.MemoryBytes/32, 1<<20), p.memTable),
		blocks:    min(max(o.MemoryBytes/32, 1<<20), p.blocks),
		baseLevel: min(max(o.MemoryBytes/16, 4<<20), p.baseLevel),
		table:     min(max(o.MemoryBytes/128, 512<<10), 2<<20),
		level0:    2, level0Stop: 20,
	}
}

// withinHeadroom shrinks level 0 and the base level on a small disk. A compaction of both must fit into the headroom:
// one that does not is retried for ever, and holds up those that would free space.
func (p parts) withinHeadroom(o *Options) parts {
	usage, err := o.FS.GetDiskUsage(o.Dir)
	if err != nil {
		return p
	}
	if headroom, _ := spaceOf(int64(usage.TotalBytes)); headroom < mostHeadroom {
		p.level0 = max(2, int(level0Layers*headroom/mostHeadroom))
		p.baseLevel = max(headroom/4, 4<<20)
	}
	return p
}

func openPebble(d *Disk) (*pebble.DB, error) {
	p := partsOf(&d.options)
	o := &pebble.Options{
		FS:                          d.options.FS,
		CacheSize:                   p.blocks + memTableLimit*p.memTable,
		MemTableSize:                uint64(p.memTable),
		MemTableStopWritesThreshold: memTableLimit,
		L0CompactionThreshold:       p.level0,
		L0StopWritesThreshold:       p.level0Stop,
		LBaseMaxBytes:               p.baseLevel,
		WALBytesPerSync:             1 << 20,
		BytesPerSync:                1 << 20,
		FormatMajorVersion:          pebble.FormatNewest,
		MaxOpenFiles:                d.options.OpenFiles,
		Logger:                      pebbleLogger{d},
		EventListener: &pebble.EventListener{
			BackgroundError: d.backgroundError,
			DataCorruption: func(i pebble.DataCorruptionInfo) {
				d.Fail(fmt.Errorf("%w: %s: %w", ErrBroken, i.Path, i.Details))
			},
		},
	}
	for i := range o.Levels {
		profile := sstable.SnappyCompression
		if i < uncompressedLevels {
			profile = sstable.NoCompression
		}
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return profile }
		o.TargetFileSizes[i] = p.table
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBits)
	}
	dir := d.options.Dir
	if d.InMemory() {
		o.FS, o.DisableWAL, dir = newMemory(), true, "/"
	} else {
		o.Experimental.SpanPolicyFunc = spanOf
		lockOutFormat1(o)
	}
	d.logs = &logs{FS: d.guard(o.FS), kept: map[uint64]string{}, gone: d.InMemory()}
	if o.FS = d.logs; !d.InMemory() {
		o.FS = buffered{d.logs}
	}
	lock, err := lockDirectory(o.FS, dir)
	if err != nil {
		return nil, err
	}
	o.Lock, d.lock = lock, lock
	return pebble.Open(dir, o)
}

// spanOf ends a table where the objects end, and where the cells do. Each commit has a row about the store, so the last
// table of a flush would else reach over all rows behind its first, and have them compacted with it.
func spanOf(first []byte) (policy pebble.SpanPolicy, end []byte, err error) {
	for _, next := range [...]string{row.CellsPrefix, row.LocalPrefix} {
		if string(first) < next {
			return policy, []byte(next), nil
		}
	}
	return policy, nil, nil
}

// lockDirectory locks the directory of a store. ErrLocked says that another has it; any other error, that it cannot be
// locked at all. The two are told apart by where they come from: a lock file that cannot be made is an error with a
// path, and of locking it only EAGAIN and EACCES mean that it is held.
func lockDirectory(f vfs.FS, dir string) (*pebble.Lock, error) {
	lock, err := pebble.LockDirectory(dir, f)
	var number syscall.Errno
	switch {
	case err == nil:
		return lock, nil
	case errors.As(err, new(*fs.PathError)),
		errors.As(err, &number) && number != syscall.EAGAIN && number != syscall.EACCES:
		return nil, fmt.Errorf("lock the directory: %w", err)
	}
	return nil, fmt.Errorf("%w: %w", ErrLocked, err)
}

// backgroundError is told of flushes and compactions that have failed. Pebble tries them again at once, for ever, and
// does not open before what was in its log is flushed: on a disk that is full that is never. So the first error ends
// the opening, and the goroutine that would go on.
func (d *Disk) backgroundError(err error) {
	if pebble.IsCorruptionError(err) {
		d.Fail(fmt.Errorf("background: %w", err))
		return
	}
	if errors.Is(err, errNoCompaction) {
		d.options.Logger.Warn("no room to compact, it is tried again later", "error", err.Error())
		return
	}
	d.options.Logger.Error("storage background error", "error", err.Error()) // without the stack that comes with it
	if !d.replayed.Load() {
		d.endOpening(err)
		runtime.Goexit()
	}
}

// pebbleLogger takes Pebble's log. Its Fatalf must not return, for Pebble would go on with a broken log; nor may it
// end the process, which holds other nodes in tests: it ends the goroutine after the node was told to stop.
type pebbleLogger struct{ disk *Disk }

func (l pebbleLogger) Infof(format string, args ...any) {
	l.disk.options.Logger.Log(context.Background(), slog.LevelDebug-4,
		"storage", "detail", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.disk.options.Logger.Error("storage", "detail", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.disk.Fail(fmt.Errorf(format, args...))
	runtime.Goexit()
}

// mostAhead is how many bytes a large write may be ahead of the log on disk. Pebble queues them without a bound, and no
// commit goes on while it ends a file of the log: that takes writing the queue, and a sync.
const mostAhead = 1 << 20

// AwaitFlush is for a large write, between its parts. It has the log catch up, and then the tables.
func (d *Disk) AwaitFlush() {
	if d.ahead.Load() >= mostAhead {
		if err := d.Sync(); err != nil {
			d.Fail(fmt.Errorf("sync: %w", err))
		}
	}
	d.awaitTables()
}

// awaitTables waits while Pebble has half as much to flush as makes it stop all writers. A store in memory has a write
// wait for compactions too, for a while.
func (d *Disk) awaitTables() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for patience := compactionPatience; !d.failed.Load() && d.pressed(d.db.Metrics(), patience > 0); patience-- {
		timer.Reset(time.Millisecond)
		<-timer.C
	}
}

// compactionPatience is how many milliseconds a write waits for compactions. Then it goes on, and a little more than
// the bound may be taken.
const compactionPatience = 1000

// pressed reports whether a large write should wait. Where the files and memtables of a store in memory take nearly all
// that it may have, a compaction frees what was removed and is still there.
func (d *Disk) pressed(m *pebble.Metrics, patient bool) bool {
	if m.MemTable.Size > memTableLimit*memTableBytes/2 {
		return true
	}
	bound := uint64(d.options.MemoryBytes)
	return patient && d.InMemory() && bound > 0 && m.Compact.NumInProgress > 0 &&
		m.DiskSpaceUsage()+m.MemTable.Size > bound/8*7
}
