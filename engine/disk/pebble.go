package disk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
)

const (
	// memTableBytes is small because nothing is written to memtables.
	memTableBytes = 64 << 10
	// level0Threshold is Pebble's L0CompactionThreshold. Checkpoints cover the whole key range, so each compaction of
	// level 0 rewrites the base level. More sublevels mean fewer rewrites, but a cold read consults all of them.
	level0Threshold = 16
	// maxSublevels is the depth of level 0 at which ingestions wait for compactions.
	maxSublevels = 32
	// manifestBytes is when Pebble's log of table changes is rewritten, provided that it is mostly obsolete. Opening
	// replays it, in about six times its size of memory. The default is 128 MiB.
	manifestBytes = 256 << 10

	baseLevelBytes  = 256 << 20
	bloomBitsPerKey = 10
	// Pebble allocates each block that it reads together with its metadata. Both should fit a size class of the
	// allocator: Go's next one after 4 KiB is a fifth larger.
	blockOverhead = 384
	blockBytes    = 4<<10 - blockOverhead
	// minBlockPercent is how full a block must be to end before a row that does not fit. Two pages of a tree thus
	// rarely share one.
	minBlockPercent = 50
	// indexBlockBytes is what a lookup reads once the indexes have outgrown the block cache. Smaller index blocks are
	// used so rarely that blocks of data displace them.
	indexBlockBytes = 16<<10 - blockOverhead
	// uncompressedLevels is the number of levels whose tables are too short-lived to be worth compressing.
	uncompressedLevels = 5
	// minReductionPercent is what compressing a block must save, since it doubles the garbage of every read.
	minReductionPercent = 25
)

func (d *Disk) openPebble() (err error) {
	d.blocks.init(d.options.BlockCacheLimit)
	defer d.blocks.cache.Unref()
	o := d.pebbleOptions()
	o.Cache = d.blocks.cache
	changed := func() { notify(d.blocks.outdated) }
	o.EventListener.TableIngested = func(pebble.TableIngestInfo) { changed() }
	o.EventListener.CompactionEnd = func(pebble.CompactionInfo) { changed() }
	o.EventListener.TableStatsLoaded = func(pebble.TableStatsInfo) { changed() }
	if d.db, err = pebble.Open(d.options.Dir, o); err != nil {
		return err
	}
	o.EnsureDefaults()
	d.tableOptions = o.MakeWriterOptions(0, d.db.TableFormat())
	d.fitBlockCache()
	d.running.Go(d.blockCacheLoop)
	return nil
}

func (d *Disk) pebbleOptions() *pebble.Options {
	files := &pebbleFS{d.guarded, &d.reads, pebbleLogger{d}} // a pointer, because Pebble compares file systems
	o := &pebble.Options{
		FS:                    files,
		Lock:                  d.lock,
		Merger:                concatenate,
		DisableWAL:            true,
		MemTableSize:          memTableBytes,
		L0CompactionThreshold: level0Threshold,
		L0StopWritesThreshold: math.MaxInt32, // see maxSublevels
		LBaseMaxBytes:         baseLevelBytes,
		MaxManifestFileSize:   manifestBytes,
		BytesPerSync:          1 << 20,
		FormatMajorVersion:    pebble.FormatNewest,
		MaxOpenFiles:          d.options.OpenFiles,
		Logger:                pebbleLogger{d},
		EventListener: &pebble.EventListener{
			BackgroundError: d.backgroundError,
			DataCorruption: func(i pebble.DataCorruptionInfo) {
				d.Fail(fmt.Errorf("%s: %w", i.Path, i.Details))
			},
		},
	}
	o.CompactionConcurrencyRange = d.compactionConcurrency
	o.Unsafe.AllowMissingWALDirs = true // format 5 has another spelling of the store's directory as its WALDir
	o.Experimental.SpanPolicyFunc = spanPolicy
	useRowBlocks(o)
	snappy := *sstable.SnappyCompression
	snappy.MinReductionPercent = minReductionPercent
	for i := range o.Levels {
		profile := &snappy
		if i < uncompressedLevels {
			profile = sstable.NoCompression
		}
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return profile }
		o.Levels[i].BlockSize, o.Levels[i].BlockSizeThreshold = blockBytes, minBlockPercent
		o.Levels[i].IndexBlockSize = indexBlockBytes
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBitsPerKey)
	}
	// Callers rarely ask for absent rows. A filter that is not in the block cache costs far more to read than the row.
	o.Levels[len(o.Levels)-1].FilterPolicy = pebble.NoFilterPolicy
	// A compaction of level 0 and the base level must fit into the headroom of a small disk. One that does not is
	// retried forever, and blocks those that would free space.
	if headroom := d.Headroom(); headroom > 0 && headroom < maxHeadroom {
		o.L0CompactionThreshold = max(2, int(level0Threshold*headroom/maxHeadroom))
		o.LBaseMaxBytes = max(headroom/4, 4<<20)
		for i := range o.TargetFileSizes {
			o.TargetFileSizes[i] = min(2<<20<<i, max(headroom/16, 1<<20))
		}
	}
	return o
}

// compactionConcurrency lets compactions that fall behind use a quarter of the processors. Each needs space for its
// output, and the headroom is for one.
func (d *Disk) compactionConcurrency() (lower, upper int) {
	upper = runtime.GOMAXPROCS(0) / 4
	if s := d.Space(); s.Headroom > 0 {
		upper = min(upper, int(s.Spare/maxHeadroom))
	}
	return 1, max(1, upper)
}

// useRowBlocks turns off columnar blocks, which take 2.5 times the CPU to write. The footer of a table then has no
// checksum, and one flipped bit makes it a columnar table without a schema name. Pebble panics on an unknown schema,
// but reports corruption if the empty name is known.
func useRowBlocks(o *pebble.Options) {
	o.Experimental.EnableColumnarBlocks = fakeTime
	defaults := pebble.DefaultOptions()
	o.KeySchema, o.KeySchemas = defaults.KeySchema, defaults.KeySchemas
	o.KeySchemas[""] = o.KeySchemas[o.KeySchema]
}

// fakeTime reports whether the caller runs under testing/synctest, whose clock has no monotonic reading. Pebble's
// writer of row blocks cannot run there, because it shares channels through a global pool.
func fakeTime() bool {
	now := time.Now()
	return now == now.Round(0)
}

// spanPolicy makes compactions end a table where the first byte of the key changes, so that a kind of row that
// changes often does not cause rewrites of its neighbours.
//
// It also keeps the versions for snapshots out of value blocks. A compaction that fails to read one of those may write
// an empty value instead (cockroachdb/pebble#6253).
func spanPolicy(first []byte) (policy pebble.SpanPolicy, end []byte, err error) {
	policy.DisableValueSeparationBySuffix = true
	if len(first) > 0 && first[0] < 0xff {
		end = []byte{first[0] + 1}
	}
	return policy, end, nil
}

// backgroundError handles the errors of compactions, which Pebble retries, and of its statistics.
func (d *Disk) backgroundError(err error) {
	d.retrying.Store(true)
	switch {
	case pebble.IsCorruptionError(err) && isDamage(err):
		d.Fail(fmt.Errorf("background: %w", err))
	case d.DirectoryMissing(): // that has been logged
	case errors.Is(err, ErrNoSpace):
		d.options.Logger.Warn("not enough disk space for a compaction, which will be retried")
	case errors.Is(err, pebble.ErrCancelledCompaction): // by a concurrent ingestion; Pebble picks another
	default:
		d.options.Logger.Error("storage background error", "error", err.Error()) // without its stack trace
	}
}

// pebbleLogger receives Pebble's messages. Fatalf must not return, and must not exit the process either, which in tests
// holds other nodes. It fails the store and ends the goroutine.
type pebbleLogger struct{ disk *Disk }

func (l pebbleLogger) Infof(format string, args ...any) {
	l.disk.options.Logger.Log(context.Background(), slog.LevelDebug-4,
		"storage", "detail", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.disk.options.Logger.Error("storage", "detail", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	l.disk.Fail(err)
	if !l.disk.opened.Load() { // Pebble's Open may be waiting for this goroutine
		l.disk.abortOpening(err)
	}
	runtime.Goexit()
}
