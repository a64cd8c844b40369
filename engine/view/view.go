// Package view runs read-only txn functions concurrently with the shards.
//
// A view finds keys through package lookup, on its caller's goroutine. A read waits only for a commit that changes its
// key together with others (package underway). Start with view.go. Long scans move to their own goroutine (long.go),
// and the keys of reads that arrive together are prefetched (prefetch.go).
package view

import (
	"errors"
	"iter"
	"sync"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
	"github.com/kindredkv/kindred/engine/underway"
)

// Views manages the views of one store. It is safe for concurrent use.
type Views struct {
	base    *txn.Base
	shards  *apply.Shards
	pool    sync.Pool // of *View
	waiting apply.WaitQueue[read]

	long    chan struct{} // semaphore for long reads
	stop    <-chan struct{}
	running sync.WaitGroup // long reads
}

// New returns the views of a store. base must be complete before the first is opened, and stop is closed when the store
// closes.
func New(base *txn.Base, shards *apply.Shards, stop <-chan struct{}) *Views {
	all := &Views{base: base, shards: shards, long: make(chan struct{}, maxLongReads), stop: stop}
	all.pool.New = func() any {
		v := &View{all: all}
		v.prefetchKey = v.prefetched.add
		return v
	}
	return all
}

// Close waits for all long reads. stop must be closed first.
func (all *Views) Close() { all.running.Wait() }

// View runs read-only txn functions on the caller's goroutine. It sees committed data, and its functions share one
// reading of the clock. Reads of several keys are not a snapshot; that takes a task in the shard.
type View struct {
	all         *Views
	runner      txn.Runner
	long        *longRead // nil except in a long read
	prefetched  prefetch
	prefetchKey func(object.Key) bool // prefetched.add, allocated once
	objects     object.Arena
	opened      underway.Mark
	gates       []*underway.Gate // commits in progress on keys that the current function has read
}

// Run runs one txn function in a view, without a scan limit.
func (all *Views) Run(fn txn.Func) error {
	v := all.Open()
	defer v.Close()
	v.runner.SetScanLimit(txn.NoScanLimit)
	if keyed, ok := fn.(txn.Keyed); ok {
		keyed.Keys(v.prefetchKey)
		v.all.base.Cache.GetAll(v.prefetched.found)
	}
	return v.Run(fn)
}

// RunAtOnce calls Run for each function, and reports whether all saw the same snapshot. It gives up at the first
// concurrent commit.
func (all *Views) RunAtOnce(fns iter.Seq[txn.Func]) bool {
	began := all.base.Underway.Mark()
	for fn := range fns {
		if !all.base.Underway.Calm(began) || all.Run(fn) != nil {
			return false
		}
	}
	return all.base.Underway.Calm(began)
}

// Open returns a view, which must be closed after use.
func (all *Views) Open() *View {
	v := all.pool.Get().(*View)
	v.opened = all.base.Underway.Gated.Mark()
	opts := txn.Options{Now: all.base.Now().UnixMilli(), ReadOnly: true, ScanLimit: txn.ScanLimit}
	v.runner.Begin(all.base, (*viewSource)(v), opts)
	return v
}

// Run runs a txn function.
func (v *View) Run(fn txn.Func) error {
	err := v.runner.Read(fn)
	if err != nil && errors.Is(err, txn.ErrPanic) {
		v.all.base.Logger.Error("a view failed", "error", err)
	}
	for i, gate := range v.gates {
		gate.Wait()
		v.gates[i] = nil
	}
	v.gates = v.gates[:0]
	return err
}

// Close returns the view to the pool.
func (v *View) Close() {
	v.prefetched.clear()
	v.objects.Clear()
	v.all.pool.Put(v)
}

// viewSource is the txn.Source of a view.
type viewSource View

// Load implements txn.Source.
func (v *viewSource) Load(key object.Key) (*object.Object, error) {
	o, err := v.load(key)
	v.gates = v.all.base.Underway.AppendGates(v.gates, key)
	return o, err
}

func (v *viewSource) load(key object.Key) (*object.Object, error) {
	if v.long != nil {
		return v.long.load(key)
	}
	r, err := v.record(key)
	if err != nil {
		return nil, err
	}
	keys := v.all.base.Keys
	o, err := keys.DecodeIn(r, v.objects.Room())
	if o != nil && o.Cut > 0 {
		keys.AttachText(key, o, r, v.runner.Reader(), v.runner.Reader().MayRead)
	}
	if err != nil || o == nil || o.Outline == nil {
		return o, err // return early: a method value would allocate
	}
	return keys.Attach(key, o, r, v.runner.Reader()), nil
}

// record looks up a key. Only a function without a scan limit may assemble a long row from its pieces.
func (v *viewSource) record(key object.Key) (r cache.Record, err error) {
	// After a multi-key commit, a prefetched record may be older than what the previous function saw.
	r = v.prefetched.take(key)
	if r == nil || !v.all.base.Underway.Gated.Calm(v.opened) {
		if r, err = v.all.base.Keys.LoadShort(key); err != nil {
			return nil, err
		}
	}
	switch {
	case !lookup.IsShort(r):
		return r, nil
	case !v.runner.Reader().MayRepeat():
		return v.all.base.Keys.Load(key)
	}
	if _, text := lookup.TextIn(r); text {
		return r, nil
	}
	return nil, lookup.ErrAgain
}

// Whole returns a snapshot of a key's object with all its cells.
func (v *viewSource) Whole(key object.Key) (*object.Object, error) {
	return v.all.base.Keys.Whole(key, v.all.base.MaxTaken)
}

// Hint implements txn.Source.
func (v *viewSource) Hint(key object.Key) (*row.Hint, error) {
	stored, err := v.all.base.Hints.Row(key)
	if stored == nil || err != nil {
		return nil, err
	}
	return row.DecodeHint(stored, v.all.base.Disk.Epoch())
}

// Batch returns nil: a view changes nothing.
func (v *viewSource) Batch(object.Key) *batch.Batch { return nil }

// Prefetch adds a key for the next LookUp.
func (v *View) Prefetch(key object.Key) { v.prefetched.add(key) }

// Prefetched returns the number of keys added so far.
func (v *View) Prefetched() int { return len(v.prefetched.found) }

// LookUp looks up all added keys together. Functions that then read them in the same order see these records or newer
// ones. An unreadable key fails the function that reads it.
func (v *View) LookUp() {
	v.all.base.Cache.GetAll(v.prefetched.found)
	for i := range v.prefetched.found {
		if f := &v.prefetched.found[i]; f.Record == nil {
			f.Record, _ = v.all.base.Keys.LoadShort(f.Key)
		}
	}
}

// Digest returns the digest of the i-th key that was looked up.
func (v *View) Digest(i int) causal.Digest {
	if r := v.prefetched.found[i].Record; r != nil {
		return r.Digest()
	}
	return 0
}

// Object returns the object of the i-th key that was looked up, which is empty for an absent key. Its cells in rows
// must not be read, and long payloads may be missing.
func (v *View) Object(i int) (*object.Object, error) {
	r := v.prefetched.found[i].Record
	if r == nil {
		return nil, errNotRead
	}
	o, err := v.all.base.Keys.Decode(r)
	if o == nil && err == nil {
		o = &object.Object{}
	}
	return o, err
}

// errNotRead means that LookUp failed to read a key.
var errNotRead = errors.New("the key could not be read")

// Read runs read-only tasks at the current time. It is Views.Read for callers that have a view.
func (v *View) Read(tasks []*apply.Task, done func()) bool {
	v.runner.SetNow(v.all.base.Now().UnixMilli())
	return v.runAll(tasks, done)
}

// Read runs read-only tasks in a view, with one reading of the clock. While the shards are held, a small set of tasks
// is queued to be prefetched with others. A large set runs at once, while its input is still in the CPU cache.
func (all *Views) Read(tasks []*apply.Task, done func()) bool {
	r := read{tasks, done}
	if len(tasks) < txn.MinPrefetch && all.shards.Held() {
		if queued := all.waiting.Add(r, all.shards); queued {
			return false
		}
	}
	v := all.Open()
	defer v.Close()
	if len(tasks) > 1 {
		v.prefetchReads([]read{r})
	}
	return v.runAll(tasks, done)
}

// runAll runs tasks. It returns false if some exceeded the scan limit; those restart as long reads, and done is called
// when they finish.
func (v *View) runAll(tasks []*apply.Task, done func()) bool {
	var long []*apply.Task
	for _, t := range tasks {
		t.Err = v.Run(t.Func)
		if t.Err == lookup.ErrAgain {
			long = append(long, t)
		}
	}
	if len(long) > 0 {
		v.all.runLong(long, done)
	}
	return len(long) == 0
}

// read is one call of Read.
type read struct {
	tasks []*apply.Task
	done  func()
}

// Release prefetches the keys of all queued reads, and runs them.
func (all *Views) Release() {
	reads := all.waiting.Take()
	if len(reads) > 0 {
		v := all.Open()
		v.prefetchReads(reads)
		for _, r := range reads {
			if v.runAll(r.tasks, r.done) {
				r.done()
			}
		}
		v.Close()
	}
	all.waiting.Recycle(reads)
}
