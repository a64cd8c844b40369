package eval

import (
	"errors"
	"sync"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
	"github.com/kindredkv/kindred/resp/transaction"
)

const (
	ErrNotBusy      = "NOTBUSY No scripts in execution right now."
	ErrScriptKilled = "Script killed by user with SCRIPT KILL..."
	ErrKeptWaiting  = "the script kept others waiting for longer than busy-reply-threshold"
)

// runScript runs a script, or a function of a library, in the request's step. Its result is the reply.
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
	running := idleScripts.Get().(*runningScript)
	defer running.close()
	*running = runningScript{
		run: started, name: name, eval: library == nil, args: r.Args, began: h.Now(),
		impatient: transaction.Of(r).Interruptible(), holds: transaction.Of(r).HoldsLocks(),
	}
	readOnly := r.Spec().Flags&command.ReadOnly != 0 || flags&script.NoWrites != 0
	running.host = scriptHost{r: r, readOnly: readOnly, out: transaction.Of(r).ScriptReply(), slots: r.SlotRule(flags)}
	running.call = script.Call{Keys: keys, Args: args, Proto: r.Reply.Proto, Host: &running.host}
	mark := len(r.Reply.Buf)
	transaction.Of(r).RunScript(&running.call, func() {
		h.scripts.running.during(running, func() { r.Reply.Buf = run(running.run, &running.call, r.Reply.Buf) })
	})
	switch {
	case running.host.dropped:
	case started.Ended() && (running.slow || started.Outgrown()):
		transaction.Of(r).Abort(transaction.ErrSlowScript)
	case started.Ended():
		text := r.Reply.Buf[mark+len("-ERR ") : len(r.Reply.Buf)-len("\r\n")]
		transaction.Of(r).Abort(errors.New(string(text))) // the reply of the command, nothing of which takes effect
	case started.MustRepeat():
		transaction.Of(r).RepeatWithLease()
	}
}

// runningScript is a script or function that runs.
type runningScript struct {
	run   *script.Run
	call  script.Call
	host  scriptHost
	name  string
	eval  bool // no function
	args  [][]byte
	began time.Time
	// impatient says that others may wait for its keys, and that it is to begin again apart from them when it takes
	// long. slow says that it was ended for that.
	impatient, slow bool
	holds           bool // it has its keys for itself
	looks           int  // of watch that have found it
}

// idleScripts are for reuse.
var idleScripts = sync.Pool{New: func() any { return new(runningScript) }}

// close ends the run of a script from idleScripts.
func (r *runningScript) close() {
	r.run.Close()
	*r = runningScript{}
	idleScripts.Put(r)
}

// runningScripts are those that run at this node.
type runningScripts struct {
	now   func() time.Time
	bound func() time.Duration // how long a script may keep others waiting; 0 is for any time

	mu      sync.Mutex // guards list, what is in it, and watched
	list    []*runningScript
	watched bool // by watch
}

// during has a script be among them until run ends, also by a panic.
func (s *runningScripts) during(r *runningScript, run func()) {
	s.add(r)
	defer s.remove(r)
	run()
}

func (s *runningScripts) add(r *runningScript) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, r)
	if !s.watched {
		s.watched = true
		go s.watch()
	}
}

func (s *runningScripts) remove(r *runningScript) {
	s.mu.Lock()
	defer s.mu.Unlock()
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
	// lookInterval is the time between two looks of watch.
	lookInterval = 5 * time.Millisecond
	// idleLooks is how often watch finds no script before it ends.
	idleLooks = 200
)

// watch has scripts that keep others waiting run apart, and ends those that cannot. It lasts while there are some now
// and then.
func (s *runningScripts) watch() {
	for idle, watched := 0, true; watched; {
		time.Sleep(lookInterval)
		s.mu.Lock()
		idle++
		bound := s.bound()
		for _, r := range s.list {
			switch {
			case r.impatient && r.looks*int(lookInterval) >= int(transaction.LongestHeld):
				r.slow = true
				r.run.Stop(transaction.ErrSlowScript.Error())
			case r.holds && bound > 0 && s.now().Sub(r.began) > bound:
				r.run.Stop(ErrKeptWaiting)
			}
			idle = 0
			r.looks++
		}
		watched = idle < idleLooks
		s.watched = watched // with the same look, or a script that begins in between is not watched
		s.mu.Unlock()
	}
}

// RunningScripts is how many scripts and functions run at this node.
func (h *Scripts) RunningScripts() int {
	h.scripts.running.mu.Lock()
	defer h.scripts.running.mu.Unlock()
	return len(h.scripts.running.list)
}

// oldest is the script or function that has run for longest, nil when none runs. The lock is held.
func (s *runningScripts) oldest(of func(*runningScript) bool) (oldest *runningScript) {
	for _, r := range s.list {
		if of(r) && (oldest == nil || r.began.Before(oldest.began)) {
			oldest = r
		}
	}
	return oldest
}
