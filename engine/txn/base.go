package txn

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Base is what the bodies of one store have in common.
type Base struct {
	*batch.Base

	Logger *slog.Logger
	// MaxTaken bounds the cells, in bytes, of an object that a body has in memory as a whole.
	MaxTaken int64

	// WholeCells is the number of cells up to which others are sent the object, and not a delta.
	WholeCells int
	// MaxDrift is how far ahead of the wall clock times from elsewhere may be, and Behind by how much the wall clock is behind those of most nodes, a time.Duration.
	MaxDrift time.Duration
	Behind   atomic.Int64
	// MaxSiblings bounds the versions that a write leaves of a cell; 0 is no bound. SiblingsDropped counts those beyond it.
	MaxSiblings     atomic.Int64
	SiblingsDropped atomic.Uint64

	sole     atomic.Bool   // no other store has anything of what this one holds
	removals atomic.Uint64 // counts bodies that have had keys forgotten
	removed  absences

	noRevisions atomic.Bool // see SetRevisions
}

// Sole reports whether no other store has anything of what this one holds.
func (b *Base) Sole() bool { return b.sole.Load() }

// SetSole says so, and reports whether that was said before.
func (b *Base) SetSole(sole bool) (before bool) { return b.sole.Swap(sole) }

// Mint makes the dot of a change to an object: under its birth while that is valid, else under a new one. at is the Unix millisecond that the task runs at.
func (b *Base) Mint(of *object.Object, at int64) (causal.Dot, error) {
	now, err := b.Disk.Clock().At(at)
	if err != nil {
		b.Disk.Fail(err)
		return causal.Dot{}, err
	}
	dot := causal.Dot{Actor: causal.Actor{Node: b.Disk.Node(), Birth: now}, Time: now}
	if of != nil && of.Birth != 0 {
		dot.Birth = of.Birth
	} else if mutant.ReusesForgottenBirths && of == nil {
		dot.Birth = 1
	}
	return dot, nil
}

// Observe moves the clock past a time that came from another node.
func (b *Base) Observe(t causal.Time) error {
	return b.Disk.Clock().Observe(t, b.MaxDrift+time.Duration(b.Behind.Load()))
}

// bound drops the oldest of too many siblings of what an edit has touched.
func (b *Base) bound(e *object.Edit) {
	if limit := int(b.MaxSiblings.Load()); limit > 0 {
		b.SiblingsDropped.Add(uint64(e.KeepNewest(limit, kind.IsValue)))
	}
}

// sendsDelta reports whether other stores are told of an edit by its delta. All else is sent whole.
func (b *Base) sendsDelta(o *object.Object) bool {
	return o.Outline != nil || len(o.Cells) > b.WholeCells || o.Text() != nil
}
