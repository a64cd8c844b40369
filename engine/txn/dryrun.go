package txn

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// Which pages a function needs shows only while it runs. The functions of a batch run in order, so they would wait for
// the device one page at a time. While that is in use, they first run concurrently with their results discarded, which
// leaves the pages in memory. Nothing else depends on such a dry run.

// DryRunner is a Func with dry runs.
type DryRunner interface {
	// DryRuns adds functions that read and write as Run does. They run concurrently, and must have no side effects.
	DryRuns(*DryRuns)
}

// DryRuns collects the dry runs of a batch.
type DryRuns struct {
	base  *Base
	ahead *storage.ReadAhead
	all   []dryRun
}

type dryRun func(*Access)

func (run dryRun) Run(access *Access) {
	access.UseReservedSpace() // a refusal would be counted
	run(access)
}

// DryRuns returns an empty list for the runner's next functions, or nil if they would gain nothing from it.
func (r *Runner) DryRuns() *DryRuns {
	if !r.access.base.DB.UsesDevice() {
		return nil
	}
	return &DryRuns{base: r.access.base, ahead: &r.access.ahead.cold}
}

// AddFunc adds the dry runs of a function, if it has any.
func (d *DryRuns) AddFunc(fn Func) {
	if fn, ok := fn.(DryRunner); ok {
		fn.DryRuns(d)
	}
}

// Add adds a function on a key, unless it is unlikely to need the disk.
func (d *DryRuns) Add(key object.Key, run func(*Access)) {
	if d.base.DB.MayMiss(new(storage.Objects.Key(key)), d.ahead) {
		d.all = append(d.all, run)
	}
}

// AddChange adds the merge of an encoded object or delta.
func (d *DryRuns) AddChange(key object.Key, encoding []byte, isDelta bool) {
	if len(encoding) > d.base.LongBytes {
		return
	}
	d.Add(key, func(access *Access) {
		if !isDelta {
			if o, err := object.Decode(encoding); err == nil {
				access.Merge(key, o)
			}
		} else if delta, err := object.DecodeDelta(encoding); err == nil {
			access.Apply(key, delta, nil)
		}
	})
}

// AddKey adds a key whose use is unknown. Both ends of its tree are read: all of a small one, and what queues need.
func (d *DryRuns) AddKey(key object.Key) {
	d.Add(key, func(access *Access) {
		if tree := access.entry(key).Tree; tree != nil {
			tree.At(0)
			tree.At(tree.Len() - 1)
		}
	})
}

// AddHint adds the hint of a key.
func (d *DryRuns) AddHint(key object.Key) {
	if d.base.DB.MayMiss(new(storage.Hints.Key(key)), nil) {
		d.all = append(d.all, func(access *Access) { access.Hint(key) })
	}
}

// Len returns the number of functions that may need the disk.
func (d *DryRuns) Len() int { return len(d.all) }

// Run runs the functions, if there are several, and waits.
func (d *DryRuns) Run() {
	if len(d.all) < 2 {
		return
	}
	now := d.base.Now().UnixMilli()
	d.base.DB.Disk().Overlap(len(d.all), func(i int) {
		r, reused := d.base.dryRunners.Get().(*Runner)
		if !reused {
			r = NewRunner(d.base)
		}
		// An error recurs in the real run.
		_ = r.Run(d.all[i], Options{Now: now, Scope: &anyKey{}, MayRestart: true, Transaction: true, dry: true})
		r.End()
		d.base.dryRunners.Put(r)
	})
}

// anyKey is the Scope of a dry run.
type anyKey struct{ changes []Change }

func (s *anyKey) PartOf(object.Key) Part { return Part{Changes: &s.changes} }

// readForCommit reads the pages that the commit of a dry run would change.
func (access *Access) readForCommit() {
	for _, e := range access.writes {
		access.writer.PutDry(&e.Stored, e.result)
	}
	access.writer.ReadPages()
}
