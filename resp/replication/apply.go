package replication

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// Command is a command with the database that it is for.
type Command struct {
	Database int
	Args     [][]byte
}

// Conn runs commands in order. It is not safe for concurrent use.
type Conn interface {
	// Run returns each command's error reply, or "". An error within the reply of EXEC belongs to the queued command.
	// err means that the connection is unusable and the outcome of the commands is unknown.
	Run(commands []Command) (errs []string, err error)
}

// ApplierOptions configure an Applier.
type ApplierOptions struct {
	Table *command.Table
	// Databases is how many the node has; commands for others are refused. 0: not checked.
	Databases int
	// Conns has one connection per lane.
	Conns []Conn
	// Refused is called, from any goroutine, for a unit that the node rejects permanently.
	Refused func(u *Unit, errText string)
	// Waits is called with a transient error before a retry. It may be nil.
	Waits func(errText string)
	// Source names the stream in checkpoints. If it is empty, no checkpoints are written and every unit runs.
	Source string
	// Checkpoints are the stored checkpoints of Source.
	Checkpoints map[Checkpoint]int64
	// InDoubt is called before a unit that no checkpoint can cover, such as SWAPDB, and Settled after it, with its
	// offset. In between it is unknown whether the unit has taken effect. Either may be nil.
	InDoubt func() error
	Settled func(end int64) error
}

// Checkpoint identifies a checkpoint, which covers the keys of one slot in one database.
type Checkpoint struct {
	Slot     object.Slot
	Database int
}

// Applier applies units. Do, Pass, Wait and Close must be called from one goroutine, the other methods from any.
type Applier struct {
	o     ApplierOptions
	lanes []*lane

	mu      sync.Mutex // guards the fields below
	changed *sync.Cond // signaled on progress or failure
	pending []*entry   // in arrival order; the first is not done
	bytes   int        // of the entries that are not done
	applied int64
	units   int64
	err     error
	closed  bool
}

// entry is a queued unit.
type entry struct {
	unit      *Unit
	placement placement
	bytes     int
	done      bool
	end       int64 // 0: more of the same unit follows
}

const (
	// maxPendingBytes and maxPendingUnits bound the queues of all lanes together.
	maxPendingBytes = 128 << 20
	maxPendingUnits = 1 << 15
	// batchUnits and applyBatchBytes bound what a lane runs at once.
	batchUnits      = 256
	applyBatchBytes = 4 << 20
)

// NewApplier returns an Applier whose lanes run until Close.
func NewApplier(o ApplierOptions) *Applier {
	a := &Applier{o: o}
	a.changed = sync.NewCond(&a.mu)
	for _, conn := range o.Conns {
		l := &lane{a: a, conn: conn}
		a.lanes = append(a.lanes, l)
		go l.work()
	}
	return a
}

// Do queues a unit, and blocks while the queues are full. It returns the error of the first lane that failed.
func (a *Applier) Do(u *Unit) error {
	for i, args := range u.Commands {
		u.Commands[i] = Rewrite(args)
	}
	u = a.supported(u)
	if len(u.Commands) == 0 {
		return a.Pass(u)
	}
	p := placementOf(a.o.Table, u)
	if p.exclusive {
		if parts := split(u); parts != nil {
			for i, part := range parts {
				end := int64(0)
				if i == len(parts)-1 {
					end = u.End
				}
				if err := a.queue(&entry{unit: part, placement: placementOf(a.o.Table, part), end: end}); err != nil {
					return err
				}
			}
			return nil
		}
		return a.exclusive(u)
	}
	return a.queue(&entry{unit: u, placement: p, end: u.End})
}

func (a *Applier) queue(e *entry) error {
	for _, args := range e.unit.Commands {
		for _, arg := range args {
			e.bytes += len(arg) + 24
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.err == nil && len(a.pending) > 0 && (a.bytes+e.bytes > maxPendingBytes || len(a.pending) >= maxPendingUnits) {
		a.changed.Wait()
	}
	if a.err != nil {
		return a.err
	}
	a.pending = append(a.pending, e)
	if a.covered(e) {
		e.bytes = 0
		a.finish([]*entry{e})
		return nil
	}
	a.bytes += e.bytes
	l := a.lanes[int(e.placement.slot)%len(a.lanes)]
	l.waiting = append(l.waiting, e)
	a.changed.Broadcast()
	return nil
}

// covered reports whether a checkpoint shows that a unit was already applied.
func (a *Applier) covered(e *entry) bool {
	return a.o.Source != "" && e.unit.End <= a.o.Checkpoints[Checkpoint{e.placement.slot, e.unit.Database}]
}

// finish notes that entries are done. mu is held.
func (a *Applier) finish(done []*entry) {
	for _, e := range done {
		e.done = true
		a.bytes -= e.bytes
		e.unit = nil
	}
	n := 0
	for n < len(a.pending) && a.pending[n].done {
		if end := a.pending[n].end; end > 0 {
			a.applied = end
		}
		a.units++
		n++
	}
	clear(a.pending[:n])
	a.pending = a.pending[n:]
	a.changed.Broadcast()
}

// Pass advances past a unit that changes no keys or was applied by the caller.
func (a *Applier) Pass(u *Unit) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	e := &entry{unit: u, end: u.End}
	a.pending = append(a.pending, e)
	a.finish([]*entry{e})
	return a.err
}

// Stop aborts the Applier without waiting. Any goroutine may call it.
func (a *Applier) Stop() { a.fail(errClosed) }

func (a *Applier) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = err
	}
	a.changed.Broadcast()
}

// Wait waits until all units are done.
func (a *Applier) Wait() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.err == nil && len(a.pending) > 0 {
		a.changed.Wait()
	}
	return a.err
}

// Close stops the lanes after their current batches. Queued units are dropped.
func (a *Applier) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	a.changed.Broadcast()
	for _, l := range a.lanes {
		for l.busy {
			a.changed.Wait()
		}
	}
}

// Applied returns the offset up to which all units are applied (0 before the first), and their number.
func (a *Applier) Applied() (offset, units int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.applied, a.units
}

// exclusive applies a unit while nothing else runs.
func (a *Applier) exclusive(u *Unit) error {
	if err := a.Wait(); err != nil {
		return err
	}
	checkpoints := checkpointsOf(a.o.Table, u)
	inDoubt := len(checkpoints) == 0 && u.End > 0
	if inDoubt && a.o.InDoubt != nil {
		if err := a.o.InDoubt(); err != nil {
			return err
		}
	}
	covered := a.o.Source != "" &&
		slices.ContainsFunc(checkpoints, func(m Checkpoint) bool { return u.End <= a.o.Checkpoints[m] })
	if !covered {
		if err := a.lanes[0].runExclusive(u, checkpoints); err != nil {
			a.fail(err)
			return err
		}
	}
	a.mu.Lock()
	a.units++
	if u.End > 0 {
		a.applied = u.End
	}
	a.mu.Unlock()
	if inDoubt && a.o.Settled != nil {
		return a.o.Settled(u.End)
	}
	return nil
}

// applyRetryPause is the delay before a retry after a transient error.
const applyRetryPause = 200 * time.Millisecond

func (a *Applier) waits(errText string) {
	if a.o.Waits != nil {
		a.o.Waits(errText)
	}
	time.Sleep(applyRetryPause)
}

// stopped reports whether the lanes are to end.
func (a *Applier) stopped() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.closed || a.err != nil
}

var errClosed = errors.New("the applier is closed")

// ErrInDoubt means that a unit without a checkpoint may or may not have taken effect, so the stream cannot resume.
var ErrInDoubt = errors.New("it is unknown whether a command on whole databases has taken effect")
