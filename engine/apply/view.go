package apply

import (
	"cmp"
	"iter"
	"sync"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/engine/txn"
)

// Views manages the views of one store. It is safe for concurrent use.
type Views struct {
	base    *txn.Base
	shards  *Shards
	pool    sync.Pool // of *View
	waiting WaitQueue[read]

	long    chan struct{} // semaphore for long reads
	device  chan struct{} // semaphore of maxDeviceReads
	stop    chan struct{}
	running sync.WaitGroup // long reads, and those that wait for the device
}

// NewViews returns the views of a store.
func NewViews(shards *Shards) *Views {
	all := &Views{base: shards.base, shards: shards, long: make(chan struct{}, maxLongReads), stop: make(chan struct{})}
	all.device = make(chan struct{}, maxDeviceReads)
	all.pool.New = func() any { return &View{all: all, runner: txn.NewRunner(all.base)} }
	return all
}

// Close waits for all long reads.
func (all *Views) Close() {
	close(all.stop)
	all.running.Wait()
}

// View runs read-only txn functions on the caller's goroutine, concurrently with the shards. Its functions share one
// reading of the clock. Each sees a snapshot of every key, but not of several keys together; that takes a task in the
// shard, or RunAtOnce.
type View struct {
	all     *Views
	runner  *txn.Runner
	opts    txn.Options
	objects record.Arena
}

// Open returns a view, which must be closed after use.
func (all *Views) Open() *View {
	v := all.pool.Get().(*View)
	v.opts = txn.Options{Now: all.base.Now().UnixMilli(), ReadOnly: true, MayRestart: true}
	return v
}

// Close returns the view to the pool.
func (v *View) Close() {
	v.runner.Prefetch().Clear()
	v.all.pool.Put(v)
}

// Run runs a txn function.
func (v *View) Run(fn txn.Func) error {
	err := v.runner.Run(fn, v.opts)
	v.runner.End()
	return err
}

// Run runs one txn function in a view, without a scan limit.
func (all *Views) Run(fn txn.Func) error {
	v := all.Open()
	defer v.Close()
	v.opts.MayRestart = false
	v.runner.Prefetch().AddFunc(fn)
	v.LookUp()
	return v.Run(fn)
}

// RunAtOnce is Run for each function, and reports whether all saw the same snapshot. It gives up at the first
// concurrent commit, and where a transaction would leave the caller's goroutine: to read much, or from disk.
func (all *Views) RunAtOnce(fns iter.Seq[txn.Func]) bool {
	db, v, keys := all.base.DB, all.Open(), 0
	defer v.Close()
	began, ahead := db.Sequence(), v.runner.Prefetch()
	for fn := range fns {
		ahead.AddFunc(fn)
		if keys += ahead.Len(); (keys > txn.LargeKeys || db.UsesDevice()) && db.HasCold() && ahead.HasCold(db) {
			return false
		}
		v.LookUp()
		if err := v.Run(fn); err != nil || db.Sequence() != began {
			return false
		}
		ahead.Clear()
	}
	return true
}

// Prefetch adds a key for the next LookUp.
func (v *View) Prefetch(key object.Key) { v.runner.Prefetch().Add(key) }

// Prefetched returns the number of keys added so far.
func (v *View) Prefetched() int { return v.runner.Prefetch().Len() }

// LookUp looks up all added keys together. Functions that then read them see these records or newer ones.
func (v *View) LookUp() { v.runner.Prefetch().Read(v.all.base.DB) }

// Digest returns the digest of the i-th key that was looked up, or 0 if it is absent or unreadable.
func (v *View) Digest(i int) causal.Digest {
	codec := v.codec()
	codec.ContextOnly = true
	o, _ := v.peek(i, codec, &v.objects)
	digest := record.Digest(o)
	v.objects.Clear()
	return digest
}

// Each visits the objects that were looked up, without trees, and nil if absent. They are valid during visit.
func (v *View) Each(visit func(i int, o *object.Object)) error {
	for i := range v.Prefetched() {
		o, err := v.peek(i, v.codec(), &v.objects)
		if err != nil {
			return err
		}
		visit(i, o)
		v.objects.Clear()
	}
	return nil
}

// Object returns the object of the i-th key that was looked up, which is empty for an absent key. It is valid until the
// view is closed, and lacks its tree: see record.Codec.Decode.
func (v *View) Object(i int) (*object.Object, error) {
	o, err := v.peek(i, v.codec(), nil)
	return cmp.Or(o, &object.Object{}), err
}

func (v *View) codec() record.Codec { return record.CodecOf(v.all.base.DB) }

func (v *View) peek(i int, codec record.Codec, arena *record.Arena) (*object.Object, error) {
	value, err := v.runner.Prefetch().Value(v.all.base.DB, i)
	if err != nil {
		return nil, err
	}
	return codec.Decode(storage.Record{Value: value}, &record.Header{}, arena, nil)
}

// Read runs read-only tasks at the current time. It is Views.Read for callers that have a view.
func (v *View) Read(tasks []*Task, done func()) bool {
	v.opts.Now = v.all.base.Now().UnixMilli()
	if dry := v.dryRuns(read{tasks, done}); dry != nil {
		if offloaded := v.all.offload(func() { dry.Run(); v.finish(read{tasks, done}) }); offloaded {
			return false
		}
		dry.Run()
	}
	return v.runAll(tasks, done)
}

// read is one call of Views.Read.
type read struct {
	tasks []*Task
	done  func()
}

// Read runs read-only tasks in a view, with one reading of the clock. While the shards are held, a small set of tasks
// is queued to be prefetched with others. A large set runs at once, while its input is still in the CPU cache. The
// limit is higher if the disk may be read, which gains more from a batch.
func (all *Views) Read(tasks []*Task, done func()) bool {
	r := read{tasks, done}
	small := len(tasks) < minPrefetch || (len(tasks) <= prefetchTasks && all.base.DB.HasCold())
	if (small || all.base.DB.UsesDevice()) && all.shards.Held() {
		if queued := all.waiting.Add(r, all.shards); queued {
			return false
		}
	}
	v := all.Open()
	defer v.Close()
	v.prefetch(r)
	return v.runAll(tasks, done)
}

// Release runs the queued reads.
func (all *Views) Release() {
	reads := all.waiting.Take()
	if len(reads) == 0 || !all.base.DB.UsesDevice() || !all.offload(func() { all.runQueued(reads) }) {
		all.runQueued(reads)
	}
}

func (all *Views) runQueued(reads []read) {
	if len(reads) > 0 {
		v := all.Open()
		v.prefetch(reads...)
		for _, r := range reads {
			v.finish(r)
		}
		v.Close()
	}
	all.waiting.Recycle(reads)
}

// finish runs a read whose submitter has been told to wait.
func (v *View) finish(r read) {
	if finished := v.runAll(r.tasks, r.done); finished {
		r.done()
	}
}

func (v *View) prefetch(reads ...read) {
	for _, r := range reads {
		for _, t := range r.tasks {
			v.runner.Prefetch().AddFunc(t.Func)
		}
	}
	v.LookUp()
	if dry := v.dryRuns(reads...); dry != nil {
		dry.Run()
	}
}

// runAll runs tasks. It returns false if some have read too much; those restart as long reads, and done is called
// when they finish.
func (v *View) runAll(tasks []*Task, done func()) bool {
	var long []*Task
	for _, t := range tasks {
		t.Err = v.Run(t.Func)
		if t.Err == txn.ErrRestart {
			long = append(long, t)
		}
	}
	if len(long) > 0 {
		v.all.runLong(long, done)
	}
	return len(long) == 0
}
