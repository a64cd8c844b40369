package region

import (
	"cmp"
	"slices"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Coverage says which of a region's writes something is certain to include.
type Coverage uint8

const (
	// Partial promises nothing.
	Partial Coverage = iota
	// Acknowledged includes the writes that W stores have, and puts them on W stores.
	Acknowledged
	// Complete includes the writes that any store has, and puts them on all primaries.
	Complete
)

// Mark is a point in a region's history.
type Mark struct {
	Time causal.Time
	// Wall is the Unix millisecond. It is earlier than Time while a hybrid clock runs ahead, as after a restart.
	Wall int64
}

func later(a, b Mark) Mark { return Mark{max(a.Time, b.Time), max(a.Wall, b.Wall)} }

// watermark tracks up to when another region's writes have arrived, with one Coverage.
type watermark struct {
	// Mark follows the journal, unless it is before Gap.
	Mark Mark
	// Gap is the latest time up to which the journal may have missed writes.
	Gap causal.Time
	// Scan is the catch-up in progress, if its UpTo is set.
	Scan scan
}

func (w *watermark) stalled() bool { return w.Mark.Time < w.Gap }

// scan is a pass over another region's stores, for the objects that have changed since a time.
type scan struct {
	Since causal.Time
	// UpTo is where the journal stood when it began.
	UpTo Mark
	Next engine.Cursor
	// Rescans are those of topology.rescans that it settles.
	Rescans []string
}

// rescan is a scan that must go back before a watermark, because the other region's stores have writes that its
// journal never had.
type rescan struct {
	event, cause string
	coverage     Coverage
	since        causal.Time
}

// name is the rescan's entry in position.Rescanned. That of a complete one settles its event for both coverages.
func (r rescan) name() string {
	if r.coverage == Complete {
		return r.event
	}
	return r.event + "/acknowledged"
}

// position is what a region has received from another. Its methods do no I/O.
//
//	Complete.Mark ≤ Acknowledged.Mark ≤ Cursor
type position struct {
	// Cursor is how far the journal has been applied. View and Stores are those of its latest batch.
	Cursor Mark
	View   uint64
	Stores []causal.Node

	Acknowledged, Complete watermark
	// Cause explains the latest gap.
	Cause string
	// Known is a time up to which no scan is needed: the region did not exist, or another has passed on its writes.
	Known causal.Time
	// Rescanned are the settled topology.rescans.
	Rescanned []string
	// Remembered is how far the other region has claimed to have this one's writes on disk.
	Remembered causal.Time
}

// positions are by region id.
type positions map[string]position

// merge keeps the more advanced position of each region.
func (all positions) merge(more positions) {
	for id, p := range more {
		own := all[id]
		if cmp.Or(cmp.Compare(p.Complete.Mark.Time, own.Complete.Mark.Time),
			cmp.Compare(p.Cursor.Time, own.Cursor.Time)) >= 0 {
			all[id] = p
		}
	}
}

func (p *position) watermark(c Coverage) *watermark {
	if c == Complete {
		return &p.Complete
	}
	return &p.Acknowledged
}

// limit records that up to a time the journal delivers only a coverage.
func (p *position) limit(c Coverage, upTo causal.Time, cause string) {
	if c == Complete {
		return
	}
	if !p.Acknowledged.stalled() {
		p.Cause = cause
	}
	p.Complete.Gap = max(p.Complete.Gap, upTo)
	if c == Partial {
		p.Acknowledged.Gap = max(p.Acknowledged.Gap, upTo)
	}
}

// advance records a batch of the journal that was stored with a coverage.
func (p *position) advance(b *Batch, stored Coverage) {
	if !mutant.Breaks("region-ignores-gaps") {
		p.limit(b.Coverage, b.Head, b.Cause)
	}
	if b.View != p.View && !mutant.Breaks("region-ignores-views") {
		p.limit(Partial, b.Head, cmp.Or(b.Cause, "its nodes have changed"))
	}
	if !mutant.Breaks("region-ignores-replicas") {
		p.limit(stored, b.UpTo.Time, "a node of this region has missed writes")
	}
	p.Cursor, p.View = later(p.Cursor, b.UpTo), b.View
	p.followCursor()
}

func (p *position) followCursor() {
	for _, w := range []*watermark{&p.Acknowledged, &p.Complete} {
		if !w.stalled() {
			w.Mark, w.Scan = p.Cursor, scan{}
		}
	}
}

// pending returns the rescans that are not settled.
func (p *position) pending(rescans []rescan) []rescan {
	return slices.DeleteFunc(slices.Clone(rescans), func(r rescan) bool {
		return slices.Contains(p.Rescanned, r.event) || slices.Contains(p.Rescanned, r.name())
	})
}

// stallFor makes each pending rescan a gap in the watermark of its coverage.
func (p *position) stallFor(rescans []rescan) {
	for _, r := range p.pending(rescans) {
		below := r.coverage - 1
		p.limit(below, p.Cursor.Time+1, r.cause)
	}
}

// planScan begins or resumes the scan that is due, and returns its coverage; Partial if there is none. possible is
// what the nodes of both regions allow now. margin covers writes whose times are older than they are.
func (p *position) planScan(possible Coverage, rescans []rescan, margin time.Duration) Coverage {
	c, rescans := possible, p.pending(rescans)
	// Clients wait for Acknowledged, so it goes first if it has much less to fetch.
	if p.Acknowledged.stalled() && p.Complete.Mark.Time < before(p.Acknowledged.Mark.Time, margin) {
		c = min(c, Acknowledged)
	}
	w := p.watermark(c)
	switch {
	case c == Partial || !w.stalled() || p.Cursor.Time < w.Gap:
		return Partial
	case w.Scan.UpTo.Time != 0:
		return c
	}
	since := max(w.Mark.Time, p.Known)
	w.Scan = scan{UpTo: p.Cursor}
	for _, r := range rescans {
		if r.coverage <= c {
			since, w.Scan.Rescans = min(since, r.since), append(w.Scan.Rescans, r.name())
		}
	}
	w.Scan.Since = before(since, margin)
	return c
}

// endScan records that the scan of a coverage has reached the last slot.
func (p *position) endScan(c Coverage, rescans []rescan) {
	w := p.watermark(c)
	p.Rescanned = slices.Concat(p.Rescanned, w.Scan.Rescans)
	p.Acknowledged.Mark = later(p.Acknowledged.Mark, w.Scan.UpTo)
	w.Mark, w.Scan = later(w.Mark, w.Scan.UpTo), scan{}
	p.stallFor(rescans)
	p.followCursor()
}

func before(t causal.Time, d time.Duration) causal.Time {
	return causal.TimeAt(t.Milliseconds() - d.Milliseconds())
}
