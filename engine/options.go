package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/txn"
)

// Options configure a Store.
type Options struct {
	disk.Options

	// Shards is the number of shards, each the single writer of a range of slots.
	Shards int
	// CacheBytes limits the data that a store on disk keeps in memory.
	CacheBytes int64
	// CheckpointBytes is the length of the write-ahead log at which a checkpoint begins.
	CheckpointBytes int64
	// MaxSiblings is the initial limit on the versions of a cell that a write leaves; the newest are kept. 0 means no
	// limit.
	MaxSiblings int
	// WholeCells is the number of cells up to which a change has no delta: the whole object is no larger, and a replica
	// can merge it even after missing earlier changes. With -1, every change has a delta.
	WholeCells int
	// InlineBytes and LongBytes say when a collection or a string gets a tree: see record.Layout.
	InlineBytes, LongBytes int
	// MaxShardScan is how many cells a task may scan in its shard before it restarts on the slow path.
	MaxShardScan int
	// MaxWhole is the maximum bytes of cells of an object that is sent in one message. A larger object is streamed with
	// a Copy.
	MaxWhole int64
	// MaxTaken is the maximum bytes of cells of an object that a command loads into memory whole.
	MaxTaken int64
	// HintBytes is the initial limit on the size of all hints.
	HintBytes int64
	// MaxDrift is how far ahead of this node's clock a merged write may be; writes beyond it are refused.
	MaxDrift time.Duration
}

// DefaultOptions returns the options of an in-memory store.
func DefaultOptions() Options {
	return Options{
		Options: disk.Options{
			FS:     disk.Files,
			Now:    time.Now,
			Random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
			Fatal:  func(err error) { panic(err) },
			Logger: slog.Default(),
		},
		Shards:          2,
		CacheBytes:      256 << 20,
		CheckpointBytes: 256 << 20,
		MaxSiblings:     100,
		WholeCells:      2,
		InlineBytes:     2 << 10,
		LongBytes:       1 << 20,
		MaxShardScan:    4 * txn.ScanLimit,
		MaxWhole:        16 << 20,
		MaxTaken:        256 << 20,
		HintBytes:       1 << 30,
		MaxDrift:        10 * time.Second,
	}
}

func (o *Options) validate() error {
	var errs []error
	check := func(ok bool, what string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(what, args...))
		}
	}
	check(o.FS != nil && o.Now != nil && o.Random != nil && o.Fatal != nil && o.Logger != nil,
		"FS, Now, Random, Fatal and Logger must be set")
	check(o.Shards > 0 && o.Shards <= maxShards, "shards is %d, must be 1 to %d", o.Shards, maxShards)
	check(o.OpenFiles >= 0, "open files is %d, must not be negative", o.OpenFiles)
	check(o.LongBytes > 0, "long bytes is %d, must be positive", o.LongBytes)
	check(o.MaxShardScan > 0, "max shard scan is %d, must be positive", o.MaxShardScan)
	check(o.CheckpointBytes > 0, "checkpoint bytes is %d, must be positive", o.CheckpointBytes)
	check(o.CacheBytes > 0, "cache bytes is %d, must be positive", o.CacheBytes)
	check(o.MaxSiblings >= 0, "max siblings is %d, must not be negative", o.MaxSiblings)
	check(o.HintBytes >= 0, "hint bytes is %d, must not be negative", o.HintBytes)
	check(o.MaxDrift > 0, "max drift is %s, must be positive", o.MaxDrift)
	return errors.Join(errs...)
}

const maxShards = 256
