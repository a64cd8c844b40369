package eval

import (
	"errors"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
	"github.com/kindredkv/kindred/resp/transaction"
)

const (
	ErrNotBusy      = "NOTBUSY No scripts in execution right now."
	ErrScriptKilled = "Script killed by user with SCRIPT KILL..."
	ErrKeptWaiting  = "the script kept others waiting for longer than busy-reply-threshold"
)

// runScript runs a script or library function in the request's transaction, and replies with its result.
func runScript(
	r *command.Request, name string, library *script.Library, flags script.Flags, keys, args [][]byte,
	run func(*script.Run, *script.Call, []byte) []byte,
) {
	refusal := transaction.AdmitScript(r, flags)
	if refusal != "" {
		r.Fail(refusal)
		return
	}
	h := Of(r.Handler)
	started := transaction.Of(r).StartScript(h.scripts.engine, library)
	if started == nil {
		return
	}
	running := runningPool.Get().(*runningScript)
	defer running.close()
	*running = runningScript{
		run: started, name: name, eval: library == nil, args: r.Args, began: transaction.Of(r).ScriptStart(),
		interruptible: transaction.Of(r).Interruptible(), holdsLocks: transaction.Of(r).HoldsLocks(),
	}
	readOnly := r.Spec().Flags&command.ReadOnly != 0 || flags&script.NoWrites != 0
	running.host = scriptHost{
		r: r, readOnly: readOnly, out: transaction.Of(r).ScriptReply(), slots: r.SlotRule(flags),
		lacksReplicas: h.LacksReplicas(r.Session),
	}
	running.call = script.Call{Keys: keys, Args: args, Proto: r.Reply.Proto, Host: &running.host}
	marker := len(r.Reply.Buf)
	transaction.Of(r).RunScript(&running.call, func() {
		h.scripts.running.during(running, func() { r.Reply.Buf = run(running.run, &running.call, r.Reply.Buf) })
	})
	running.host.countFailure(r.Reply.Buf[marker:])
	switch {
	case running.host.dropped:
	case running.halted && started.Ended():
		transaction.Of(r).Abort(cluster.ErrClosed)
	case running.killed && (!started.Ended() || running.slow || started.QuotaExceeded()): // it must not run again
		transaction.Of(r).Abort(errors.New(ErrScriptKilled + " script: " + name))
	case started.Ended() && (running.slow || started.QuotaExceeded()):
		transaction.Of(r).Abort(transaction.ErrSlowScript)
	case started.Ended():
		text := r.Reply.Buf[marker+len("-ERR ") : len(r.Reply.Buf)-len("\r\n")]
		transaction.Of(r).Abort(errors.New(string(text))) // becomes the command's reply; none of its writes take effect
	case started.MustRepeat():
		transaction.Of(r).RepeatWithLease()
	}
}

// runningScript is a script or function in progress.
type runningScript struct {
	run   *script.Run
	call  script.Call
	host  scriptHost
	name  string
	eval  bool // a script rather than a function
	args  [][]byte
	began time.Time
	// interruptible means that other commands may be waiting for the script's keys, so it is restarted on the slow path
	// if it runs too long. slow means that it was stopped for that reason.
	interruptible, slow bool
	killed, halted      bool // by SCRIPT KILL, and by HaltScripts
	holdsLocks          bool // holds locks on its keys
	ticks               int  // number of times watch has seen it
}

// runningPool recycles runningScript values.
var runningPool = sync.Pool{New: func() any { return new(runningScript) }}

// close ends the run and returns r to runningPool.
func (r *runningScript) close() {
	r.run.Close()
	*r = runningScript{}
	runningPool.Put(r)
}

// runningScripts is the set of scripts running on this node.
type runningScripts struct {
	now       func() time.Time
	lockLimit func() time.Duration // how long a script may hold locks; 0 means no limit

	mu          sync.Mutex // guards the fields below, and the elements of list
	list        []*runningScript
	watched     bool      // the watch goroutine is running
	halted      bool      // see HaltScripts
	interrupted time.Time // when a slow script has ended that has yet to run again
}

// during keeps r in the set until run returns or panics.
func (s *runningScripts) during(r *runningScript, run func()) {
	s.add(r)
	defer s.remove(r)
	run()
}

func (s *runningScripts) add(r *runningScript) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, r)
	if !r.interruptible {
		s.interrupted = time.Time{}
	}
	if !s.watched {
		s.watched = true
		go s.watch()
	}
}

func (s *runningScripts) remove(r *runningScript) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.slow && !r.killed {
		s.interrupted = time.Now()
	}
	last := len(s.list) - 1
	for i := range s.list {
		if s.list[i] == r {
			s.list[i], s.list[last] = s.list[last], nil
			s.list = s.list[:last]
			return
		}
	}
}

const (
	// tickInterval is the polling interval of watch.
	tickInterval = 2 * time.Millisecond
	// idleTicks is the number of consecutive ticks without a script after which watch exits.
	idleTicks = 500
)

// watch moves long-running scripts that block other commands to the slow path, and stops those that hold locks for too
// long. It exits when it has been idle for idleTicks.
func (s *runningScripts) watch() {
	for idle, watched := 0, true; watched; {
		time.Sleep(tickInterval)
		s.mu.Lock()
		idle++
		lockLimit := s.lockLimit()
		for _, r := range s.list {
			switch {
			case r.killed:
			case s.halted:
				r.halted = true
				r.run.Stop(cluster.ErrClosed.Error())
			case r.holdsLocks && !r.interruptible && lockLimit > 0 && s.now().Sub(r.began) > lockLimit:
				r.run.Stop(ErrKeptWaiting)
			case r.interruptible && r.ticks*int(tickInterval) >= int(transaction.MaxLockTime):
				r.slow = true
				r.run.Stop(transaction.ErrSlowScript.Error())
			}
			idle = 0
			r.ticks++
		}
		watched = idle < idleTicks
		s.watched = watched // in the same critical section, or a script that starts in between would go unwatched
		s.mu.Unlock()
	}
}

// HaltScripts is for a node that stops. From now on a script or function that runs for longer than tickInterval fails
// with cluster.ErrClosed, and has no effect.
func (h *Scripts) HaltScripts() {
	h.scripts.running.mu.Lock()
	defer h.scripts.running.mu.Unlock()
	h.scripts.running.halted = true
}

// RunningScripts returns the number of scripts and functions running on this node.
func (h *Scripts) RunningScripts() int {
	h.scripts.running.mu.Lock()
	defer h.scripts.running.mu.Unlock()
	return len(h.scripts.running.list)
}

// oldest returns the longest-running script or function that matches, or nil. mu must be held.
func (s *runningScripts) oldest(of func(*runningScript) bool) (oldest *runningScript) {
	for _, r := range s.list {
		if of(r) && (oldest == nil || r.began.Before(oldest.began)) {
			oldest = r
		}
	}
	return oldest
}
