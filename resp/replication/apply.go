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

// Conn runs commands, in order. It is for one goroutine.
type Conn interface {
	// Run returns the error that each command has replied with, empty for none. An error within the reply of EXEC
	// belongs to the queued command. err says that nothing more can be run, and that it is not known what was.
	Run(commands []Command) (faults []string, err error)
}

// ApplierOptions are what an Applier works with.
type ApplierOptions struct {
	Table *command.Table
	// Databases is how many the node has; commands for others are refused. 0: not checked.
	Databases int
	// Conns are one for each lane.
	Conns []Conn
	// Refused is told of units that the node refuses for good, with its words. Any goroutine may call it.
	Refused func(u *Unit, fault string)
	// Waits is told why units have to wait: the node refuses them for now. It may be nil.
	Waits func(fault string)
	// Source names the stream in marks. Empty: nothing is marked, and every unit is run.
	Source string
	// Marks are those that were found of the source.
	Marks map[Mark]int64
	// Unmarked is called before a unit that no mark can cover, such as SWAPDB, and Settled after it, with its offset.
	// In between it is unknown whether the unit has taken effect. Either may be nil.
	Unmarked func() error
	Settled  func(end int64) error
}

// Mark is what a mark is about: the keys of a slot in a database.
type Mark struct {
	Slot     object.Slot
	Database int
}

// Applier carries out units. Do, Pass, Wait and Close are for one goroutine, the others for any.
type Applier struct {
	o     ApplierOptions
	lanes []*lane

	mu      sync.Mutex // guards the rest
	changed *sync.Cond // something is done, or has failed
	pending []*entry   // in the order in which they came; the first is not done
	bytes   int        // of all that are not done
	applied int64
	units   int64
	err     error
	closed  bool
}

// entry is a unit on its way.
type entry struct {
	unit  *Unit
	place place
	bytes int
	done  bool
	end   int64 // 0: more of the same unit follows
}

const (
	// mostBytes and mostUnits bound what waits in all lanes.
	mostBytes = 128 << 20
	mostUnits = 1 << 15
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

// Do has a unit carried out, later. It waits while too much is on its way. The error is that of the first lane that cannot go on.
func (a *Applier) Do(u *Unit) error {
	for i, args := range u.Commands {
		u.Commands[i] = Rewrite(args)
	}
	u = a.supported(u)
	if len(u.Commands) == 0 {
		return a.Pass(u)
	}
	p := placeOf(a.o.Table, u)
	if p.alone {
		if parts := split(u); parts != nil {
			for i, part := range parts {
				end := int64(0)
				if i == len(parts)-1 {
					end = u.End
				}
				if err := a.queue(&entry{unit: part, place: placeOf(a.o.Table, part), end: end}); err != nil {
					return err
				}
			}
			return nil
		}
		return a.alone(u)
	}
	return a.queue(&entry{unit: u, place: p, end: u.End})
}

func (a *Applier) queue(e *entry) error {
	for _, args := range e.unit.Commands {
		for _, arg := range args {
			e.bytes += len(arg) + 24
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.err == nil && len(a.pending) > 0 && (a.bytes+e.bytes > mostBytes || len(a.pending) >= mostUnits) {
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
	l := a.lanes[int(e.place.slot)%len(a.lanes)]
	l.waiting = append(l.waiting, e)
	a.changed.Broadcast()
	return nil
}

// covered reports whether a mark says that a unit has taken effect before.
func (a *Applier) covered(e *entry) bool {
	return a.o.Source != "" && e.unit.End <= a.o.Marks[Mark{e.place.slot, e.unit.Database}]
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

// Pass notes that a unit has no effect on keys, or has taken it.
func (a *Applier) Pass(u *Unit) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	e := &entry{unit: u, end: u.End}
	a.pending = append(a.pending, e)
	a.finish([]*entry{e})
	return a.err
}

// Stop has everything end soon. Any goroutine may call it.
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

// Close ends the lanes when they have done what they are at. What waits is left.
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

// Applied is the offset up to which all units have taken effect, 0 before the first, and how many were carried out.
func (a *Applier) Applied() (offset, units int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.applied, a.units
}

// alone carries out a unit while nothing else runs.
func (a *Applier) alone(u *Unit) error {
	if err := a.Wait(); err != nil {
		return err
	}
	marks := marksOf(a.o.Table, u)
	unmarked := len(marks) == 0 && u.End > 0
	if unmarked && a.o.Unmarked != nil {
		if err := a.o.Unmarked(); err != nil {
			return err
		}
	}
	covered := a.o.Source != "" && slices.ContainsFunc(marks, func(m Mark) bool { return u.End <= a.o.Marks[m] })
	if !covered {
		if err := a.lanes[0].runAlone(u, marks); err != nil {
			a.fail(err)
			return err
		}
	}
	a.mu.Lock()
	if a.units++; u.End > 0 {
		a.applied = u.End
	}
	a.mu.Unlock()
	if unmarked && a.o.Settled != nil {
		return a.o.Settled(u.End)
	}
	return nil
}

// applyRetryPause is the time between two attempts at what a node refuses for now.
const applyRetryPause = 200 * time.Millisecond

func (a *Applier) waits(fault string) {
	if a.o.Waits != nil {
		a.o.Waits(fault)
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

// ErrInDoubt says that a unit without a mark may or may not have taken effect, so that the stream cannot go on.
var ErrInDoubt = errors.New("it is unknown whether a command on whole databases has taken effect")
