package replication

import (
	"cmp"
	"errors"
	"slices"
	"sync"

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
	// Conns are used in parallel.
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

// Applier applies units. Do, Wait and Close must be called from one goroutine, the other methods from any.
type Applier struct {
	o       ApplierOptions
	value   *largeValue // whose parts Do is being given
	working sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	changed *sync.Cond // signaled on progress or failure
	pending []*entry   // in arrival order
	bytes   int        // of pending
	applied int64
	units   int64
	err     error
}

// entry is a queued unit. It belongs to the goroutine of work.
type entry struct {
	placement
	unit  *Unit
	value *largeValue // nil unless the unit is a part of one
	bytes int
	done  bool
	more  bool // more of the same unit follows
}

// largeValue is the state that the parts of a value share. If the first is refused, the others are skipped.
type largeValue struct{ refused bool }

// The limits of the queue.
const maxPendingBytes, maxPendingUnits = 128 << 20, 2 * roundUnits

// NewApplier returns an Applier that runs until Close.
func NewApplier(o ApplierOptions) *Applier {
	a := &Applier{o: o}
	a.changed = sync.NewCond(&a.mu)
	a.working.Go(a.work)
	return a
}

// Do queues a unit, which may be empty, and blocks while the queue is full. It returns the Applier's first error.
func (a *Applier) Do(u *Unit) error {
	for i, args := range u.Commands {
		u.Commands[i] = Rewrite(args)
	}
	if u.Part == 0 {
		if a.value = nil; u.More {
			a.value = &largeValue{}
		}
	}
	parts := split(a.supported(u))
	for i, part := range parts {
		e := &entry{placement: placementOf(a.o.Table, part), unit: part, value: a.value, more: i < len(parts)-1}
		if e.exclusive {
			return a.exclusive(e)
		}
		if err := a.queue(e); err != nil {
			return err
		}
	}
	return nil
}

// exclusive applies a unit while nothing else runs.
func (a *Applier) exclusive(e *entry) error {
	if err := a.Wait(); err != nil {
		return err
	}
	inDoubt := len(e.checkpoints) == 0 && e.unit.End > 0
	if inDoubt && a.o.InDoubt != nil {
		if err := a.o.InDoubt(); err != nil {
			return err
		}
	}
	if err := cmp.Or(a.queue(e), a.Wait()); err != nil || !inDoubt || a.o.Settled == nil {
		return err
	}
	return a.o.Settled(e.unit.End)
}

func (a *Applier) queue(e *entry) error {
	e.bytes = e.unit.size()
	covers := func(at Checkpoint) bool { return e.unit.End <= a.o.Checkpoints[at] }
	e.done = len(e.unit.Commands) == 0 || (a.o.Source != "" && slices.ContainsFunc(e.checkpoints, covers))

	a.mu.Lock()
	defer a.mu.Unlock()
	for a.err == nil && len(a.pending) > 0 && (a.bytes+e.bytes > maxPendingBytes || len(a.pending) >= maxPendingUnits) {
		a.changed.Wait()
	}
	a.pending, a.bytes = append(a.pending, e), a.bytes+e.bytes
	a.changed.Broadcast()
	return a.err
}

// work runs round after round, until the Applier fails or is stopped.
func (a *Applier) work() {
	for head := a.awaitUnits(); head != nil; head = a.awaitUnits() {
		groups := planRound(head)
		if complete := a.runRound(groups); !complete {
			return
		}
		for _, g := range groups {
			for _, e := range g.entries {
				e.done = true
			}
		}
		if n := slices.IndexFunc(head, func(e *entry) bool { return !e.done }); n >= 0 {
			head = head[:n]
		}
		if err := a.publish(head); err != nil {
			a.fail(err)
		}
		a.advance(len(head))
	}
}

// awaitUnits returns the head of the queue, or nil after an error.
func (a *Applier) awaitUnits() []*entry {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.err == nil && len(a.pending) == 0 {
		a.changed.Wait()
	}
	if a.err != nil {
		return nil
	}
	return a.pending[:min(len(a.pending), roundUnits)]
}

// publish sends the messages of units. A subscriber can then read all that was written before them.
func (a *Applier) publish(done []*entry) (err error) {
	var messages []Command
	for _, e := range done {
		for i := 0; i < len(e.unit.Messages) && !e.more; i++ {
			messages = append(messages, Command{Args: e.unit.Messages[i]})
		}
	}
	if len(messages) > 0 {
		_, err = a.o.Conns[0].Run(messages)
	}
	return err
}

// advance removes so many units from the queue.
func (a *Applier) advance(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range a.pending[:n] {
		if !e.more && e.unit.End > 0 {
			a.applied = e.unit.End
		}
		a.units, a.bytes = a.units+1, a.bytes-e.bytes
	}
	clear(a.pending[:n])
	a.pending = a.pending[n:]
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

// Applied returns the offset up to which all units are applied (0 before the first), and their number.
func (a *Applier) Applied() (offset, units int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.applied, a.units
}

var errClosed = errors.New("the applier is closed")

// Stop aborts the Applier without waiting. Queued units are dropped.
func (a *Applier) Stop() { a.fail(errClosed) }

// Close is Stop, and waits for the commands that are running.
func (a *Applier) Close() {
	a.Stop()
	a.working.Wait()
}

func (a *Applier) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = cmp.Or(a.err, err)
	a.changed.Broadcast()
}

func (a *Applier) failure() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}
