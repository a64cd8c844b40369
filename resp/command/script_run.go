package command

import (
	"errors"
	"sync"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

const (
	ErrNotBusy      = "NOTBUSY No scripts in execution right now."
	ErrScriptKilled = "Script killed by user with SCRIPT KILL..."
	ErrKeptWaiting  = "the script kept others waiting for longer than busy-reply-threshold"
)

// permitted says why the flags of a script or function do not let the command run it; empty when they do.
func (r *Request) permitted(flags script.Flags) string {
	switch {
	case flags&script.Undeclared != 0:
		return ""
	case flags&script.NoCluster != 0 && r.Session.Persona == frontend.Cluster:
		return ErrClusterFlag
	case r.spec.Flags&ReadOnly != 0 && flags&script.NoWrites == 0:
		return ErrWritesInRO
	case needsMemory(flags) && (r.Step == nil || !r.Step.admission.granted) && r.Handler.Full():
		return errOutOfMemory
	}
	return ""
}

// grants reports whether a script with these flags, once it is permitted, may write whatever memory there is.
func grants(flags script.Flags) bool { return flags&(script.Undeclared|script.NoWrites) == 0 }

// runScript runs a script, or a function of a library, in the request's step. Its result is the reply.
func (r *Request) runScript(
	name string, library *script.Library, flags script.Flags, keys, args [][]byte,
	run func(*script.Run, *script.Call, []byte) []byte,
) {
	if fault := r.permitted(flags); fault != "" {
		r.Step.admission.refused = r.Step.admission.refused || fault == errOutOfMemory
		r.Fail(fault)
		return
	}
	r.Step.admission.granted = r.Step.admission.granted || grants(flags)
	started := r.Step.startRun(library)
	if started == nil {
		return
	}
	defer started.Close()
	h := r.Handler
	memory := r.Step.scripting
	running := &memory.running
	*running = runningScript{
		run: started, name: name, eval: library == nil, args: r.Args, began: h.Now(),
		impatient: r.Step.mayLeave, holds: r.Step.record == nil,
	}
	readOnly := r.spec.Flags&ReadOnly != 0 || flags&script.NoWrites != 0
	running.host = scriptHost{r: r, readOnly: readOnly, out: &memory.reply, slots: r.slotsOf(flags)}
	running.call = script.Call{Keys: keys, Args: args, Proto: r.Reply.Proto, Host: &running.host, Room: &memory.args}
	memoryLimit := scriptMemory
	if running.impatient {
		running.call.Quick, memoryLimit = quickMemory, quickMemory
	}
	r.Step.boundReplies(min(memoryLimit/2, h.LongestReply)) // a reply exists twice while the script takes it
	r.Step.Access.Written()                                 // begins the count
	mark, db := len(r.Reply.Buf), r.Session.DB
	h.scripts.running.during(running, func() { r.Reply.Buf = run(running.run, &running.call, r.Reply.Buf) })
	r.Session.DB = db // what a script selects is for itself
	r.Step.boundReplies(0)
	switch {
	case running.host.dropped:
	case started.Ended() && (running.slow || started.Outgrown()):
		r.Step.end(errSlowScript)
	case started.Ended():
		text := r.Reply.Buf[mark+len("-ERR ") : len(r.Reply.Buf)-len("\r\n")]
		r.Step.end(errors.New(string(text))) // the reply of the command, nothing of which takes effect
	case started.MustRepeat():
		r.Step.Access.Drop(errLeaseFirst)
	}
}

// end has the step fail for the sake of a script. It does not begin again with more keys.
func (s *Step) end(why error) {
	s.missed, s.ended = nil, true
	s.Access.Drop(why)
}

// stopped reports whether the run is going to be dropped for another reason than keys that it lacks.
func (s *Step) stopped() bool { return s.Access.Refused() != nil || s.scripting.answers.open != nil }

// scripting is the memory of a step's scripts, which run one after the other.
type scripting struct {
	running runningScript
	answers answers
	calls   scriptCalls
	reply   resp.Writer // of the last command
	args    script.Room // the store looks at values until it has committed them
}

// clear follows the end of the step.
func (s *scripting) clear() {
	s.running, s.answers = runningScript{}, answers{}
	if s.args.Clear(); cap(s.reply.Buf) > keepReply {
		s.reply.Buf = nil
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
	// impatient says that others may wait for its keys, and that it is to begin again apart from them when it takes long. slow says that it was
	// ended for that.
	impatient, slow bool
	holds           bool // it has its keys for itself
	looks           int  // of watch that have found it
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
	// longestHeld is about how long a script may keep the keys that it works on from others.
	longestHeld = 10 * time.Millisecond
	// lookInterval is the time between two looks of watch.
	lookInterval = 5 * time.Millisecond
	// idleLooks is how often watch finds no script before it ends.
	idleLooks = 200
)

// watch has scripts that keep others waiting run apart, and ends those that cannot. It lasts while there are some now and then.
func (s *runningScripts) watch() {
	for idle, watched := 0, true; watched; {
		time.Sleep(lookInterval)
		s.mu.Lock()
		idle++
		bound := s.bound()
		for _, r := range s.list {
			switch {
			case r.impatient && r.looks*int(lookInterval) >= int(longestHeld):
				r.slow = true
				r.run.Stop(errSlowScript.Error())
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
func (h *Handler) RunningScripts() int {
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
