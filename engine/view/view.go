// Package view runs what only reads, beside the appliers.
//
// A view finds keys by package lookup, on the goroutine of its caller: a read waits only for a commit that changes its key together with others
// (package underway). What walks over many rows goes on by itself (long.go). Many reads that
// come together are looked up together (ahead.go).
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

// Views are those of one store. All methods may be called from any goroutine.
type Views struct {
	base     *txn.Base
	appliers *apply.Appliers
	pool     sync.Pool // of *View
	waiting  apply.Waiting[read]

	long    chan struct{} // one for each long read
	stop    <-chan struct{}
	running sync.WaitGroup // long reads
}

// New returns the views of a store. base is complete when the first is opened, and stop is closed when the store is.
func New(base *txn.Base, appliers *apply.Appliers, stop <-chan struct{}) *Views {
	all := &Views{base: base, appliers: appliers, long: make(chan struct{}, longAtOnce), stop: stop}
	all.pool.New = func() any {
		v := &View{all: all}
		v.expected = v.ahead.add
		return v
	}
	return all
}

// Close returns when all long reads have ended. stop is closed before.
func (all *Views) Close() { all.running.Wait() }

// View runs bodies that only read, on the caller's goroutine, beside the appliers. It sees what has been committed, and
// all bodies at one reading of the clock. A view of several keys is no snapshot: for that, a task has to read them.
type View struct {
	all      *Views
	run      txn.Run
	alone    *alone // nil in most views
	ahead    ahead
	expected func(object.Key) bool // ahead.add, made once
	objects  object.Arena
	opened   underway.Mark
	gates    []*underway.Gate // on keys that the present body has read
}

// Run runs one body in a view, however many rows it walks over.
func (all *Views) Run(body txn.Body) error {
	v := all.Open()
	defer v.Close()
	v.run.SetPatience(txn.Boundless)
	if keyed, ok := body.(txn.Keyed); ok {
		keyed.Keys(v.expected)
		v.all.base.Cache.GetAll(v.ahead.found)
	}
	return v.Run(body)
}

// RunAtOnce runs bodies as Run does, and reports whether all have seen one moment. It gives up at the first commit.
func (all *Views) RunAtOnce(bodies iter.Seq[txn.Body]) bool {
	began := all.base.Underway.Mark()
	for body := range bodies {
		if !all.base.Underway.Calm(began) || all.Run(body) != nil {
			return false
		}
	}
	return all.base.Underway.Calm(began)
}

// Open returns a view, to be closed after use.
func (all *Views) Open() *View {
	v := all.pool.Get().(*View)
	v.opened = all.base.Underway.Gated.Mark()
	v.run.Begin(all.base, (*viewed)(v), txn.Terms{Now: all.base.Now().UnixMilli(), Reads: true, Patience: txn.Patience})
	return v
}

// Run runs a body.
func (v *View) Run(body txn.Body) error {
	err := v.run.Read(body)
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

// Close gives the view back.
func (v *View) Close() {
	v.ahead.clear()
	v.objects.Clear()
	v.all.pool.Put(v)
}

// viewed is a view as the source of its bodies.
type viewed View

// Load finds a key.
func (v *viewed) Load(key object.Key) (*object.Object, error) {
	o, err := v.load(key)
	v.gates = v.all.base.Underway.AppendGates(v.gates, key)
	return o, err
}

func (v *viewed) load(key object.Key) (*object.Object, error) {
	if v.alone != nil {
		return v.alone.load(key)
	}
	r, err := v.record(key)
	if err != nil {
		return nil, err
	}
	keys := v.all.base.Keys
	o, err := keys.DecodeIn(r, v.objects.Room())
	if o != nil && o.Cut > 0 {
		keys.AttachText(key, o, r, v.run.Reader(), v.run.Reader().MayRead)
	}
	if err != nil || o == nil || o.Outline == nil {
		return o, err // without a value of a method, which is an allocation
	}
	return keys.Attach(key, o, r, v.run.Reader()), nil
}

// record looks a key up. A long row that has to be put together is for a body that may take its time.
func (v *viewed) record(key object.Key) (r cache.Record, err error) {
	// After a commit of keys that belong together, what was looked up ahead may be older than what the body before has seen.
	if r = v.ahead.take(key); r == nil || !v.all.base.Underway.Gated.Calm(v.opened) {
		if r, err = v.all.base.Keys.LoadShort(key); err != nil {
			return nil, err
		}
	}
	switch {
	case !lookup.IsShort(r):
		return r, nil
	case !v.run.Reader().MayRepeat():
		return v.all.base.Keys.Load(key)
	}
	if _, text := lookup.TextIn(r); text {
		return r, nil
	}
	return nil, lookup.ErrAgain
}

// Whole is the key's object with all its cells, as of one moment.
func (v *viewed) Whole(key object.Key) (*object.Object, error) {
	return v.all.base.Keys.Whole(key, v.all.base.MaxTaken)
}

// Hint is what the store keeps of a key for others.
func (v *viewed) Hint(key object.Key) (*row.Hint, error) {
	stored, err := v.all.base.Hints.Row(key)
	if stored == nil || err != nil {
		return nil, err
	}
	return row.DecodeHint(stored, v.all.base.Disk.Epoch())
}

// Batch is none: a view changes nothing.
func (v *viewed) Batch(object.Key) *batch.Batch { return nil }

// Expect names a key that the view is to look up with others: see Look.
func (v *View) Expect(key object.Key) { v.ahead.add(key) }

// Expected is how many keys have been named so far.
func (v *View) Expected() int { return len(v.ahead.found) }

// Look looks up all the keys that have been named, together. Bodies that then read them, in the same order, find what was
// found here, or what is newer. A key that could not be read fails the body that reads it.
func (v *View) Look() {
	v.all.base.Cache.GetAll(v.ahead.found)
	for i := range v.ahead.found {
		if f := &v.ahead.found[i]; f.Record == nil {
			f.Record, _ = v.all.base.Keys.LoadShort(f.Key)
		}
	}
}

// Digest is that of the i-th key that was looked up.
func (v *View) Digest(i int) causal.Digest {
	if r := v.ahead.found[i].Record; r != nil {
		return r.Digest()
	}
	return 0
}

// Object is what the i-th key was found to hold, the empty object for nothing. Its cells in rows are not to be read, and long payloads may be
// missing.
func (v *View) Object(i int) (*object.Object, error) {
	r := v.ahead.found[i].Record
	if r == nil {
		return nil, errNotRead
	}
	o, err := v.all.base.Keys.Decode(r)
	if o == nil && err == nil {
		o = &object.Object{}
	}
	return o, err
}

// errNotRead says that a key could not be read when it was looked up.
var errNotRead = errors.New("the key could not be read")

// Read runs the bodies of tasks that only read, at the present time. It is Views.Read for callers that have a view.
func (v *View) Read(tasks []*apply.Task, done func()) bool {
	v.run.SetNow(v.all.base.Now().UnixMilli())
	return v.runAll(tasks, done)
}

// Read runs tasks that only read: they run in a view, and see the clock at one time. While the appliers are held, a few
// wait for others to be looked up with; many are enough by themselves, and do better at once, while what was received is
// still near the processor.
func (all *Views) Read(tasks []*apply.Task, done func()) bool {
	r := read{tasks, done}
	if len(tasks) < txn.WorthGathering && all.appliers.Held() && all.waiting.Add(r, all.appliers) {
		return false
	}
	v := all.Open()
	defer v.Close()
	if len(tasks) > 1 {
		v.expect([]read{r})
	}
	return v.runAll(tasks, done)
}

// runAll runs the bodies of tasks. It returns false when some walk far: they run again elsewhere, and done is called after that.
func (v *View) runAll(tasks []*apply.Task, done func()) bool {
	var long []*apply.Task
	for _, t := range tasks {
		if t.Err = v.Run(t.Body); t.Err == lookup.ErrAgain {
			long = append(long, t)
		}
	}
	if len(long) > 0 {
		v.all.runLong(long, done)
	}
	return len(long) == 0
}

// read is the tasks of one Read.
type read struct {
	tasks []*apply.Task
	done  func()
}

// Release runs the reads that wait, after it has looked up all their keys.
func (all *Views) Release() {
	reads := all.waiting.Take()
	if len(reads) > 0 {
		v := all.Open()
		v.expect(reads)
		for _, r := range reads {
			if v.runAll(r.tasks, r.done) {
				r.done()
			}
		}
		v.Close()
	}
	all.waiting.GiveBack(reads)
}
