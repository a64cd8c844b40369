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

	// Shards is the number of appliers.
	Shards int
	// CacheBytes bounds the hot cache.
	CacheBytes int64
	// MaxSiblings bounds, to begin with, the versions of a cell that a write leaves: of more, the newest are kept. 0 is no bound.
	MaxSiblings int
	// WholeCells is the number of cells up to which changes come without a delta: the whole object is no larger, and no
	// gap can stop it. −1: every change has one.
	WholeCells int
	// InlineBytes is how many bytes of cells of a collection are kept with the object; with more each cell has a row, unless
	// there are very few. −1: every cell has one.
	InlineBytes int
	// RowBytes is how long a row of an object may be. A longer one is kept in pieces.
	RowBytes int
	// RowsWithin is how many rows a command that may walk far comes to in the applier, before it begins again beside it.
	RowsWithin int
	// MaxWhole bounds the cells, in bytes, of an object that goes to another store in one message. Of a larger one a Copy is made.
	MaxWhole int64
	// MaxTaken bounds the cells, in bytes, of an object that a command has in memory as a whole.
	MaxTaken int64
	// HintBytes bounds, to begin with, what hints take.
	HintBytes int64
	// MaxDrift is how far ahead of this node's clock a merged write may be; writes beyond it are refused.
	MaxDrift time.Duration
}

// DefaultOptions are the options of a store kept in memory.
func DefaultOptions() Options {
	return Options{
		Options: disk.Options{
			FS:     disk.Files,
			Now:    time.Now,
			Random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
			Fatal:  func(err error) { panic(err) },
			Logger: slog.Default(),

			QueuedRows: 64,
		},
		Shards:      2,
		CacheBytes:  256 << 20,
		MaxSiblings: 100,
		WholeCells:  2,
		InlineBytes: 2 << 10,
		RowBytes:    1 << 20,
		RowsWithin:  4 * txn.Patience,
		MaxWhole:    16 << 20,
		MaxTaken:    256 << 20,
		HintBytes:   1 << 30,
		MaxDrift:    10 * time.Second,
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
		"a seam is missing: FS, Now, Random, Fatal and Logger must be set")
	check(o.Shards > 0 && o.Shards <= maxShards, "shards is %d, must be 1 to %d", o.Shards, maxShards)
	check(o.OpenFiles >= 0, "open files is %d, must not be negative", o.OpenFiles)
	check(o.RowBytes > 0, "row bytes is %d, must be positive", o.RowBytes)
	check(o.RowsWithin > 0, "rows within is %d, must be positive", o.RowsWithin)
	check(o.CacheBytes > 0, "cache bytes is %d, must be positive", o.CacheBytes)
	check(o.MaxSiblings >= 0, "max siblings is %d, must not be negative", o.MaxSiblings)
	check(o.HintBytes >= 0, "hint bytes is %d, must not be negative", o.HintBytes)
	check(o.MaxDrift > 0, "max drift is %s, must be positive", o.MaxDrift)
	return errors.Join(errs...)
}

const maxShards = 256
