package command

import (
	"context"
	"errors"
	"iter"
	"runtime/debug"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

// After SCRIPT DEBUG the client's next EVAL runs under a debugger, and all that the client sends from then on is for the debugger. The script holds no key
// while it stands still. Each of its commands is a step of its own, which repeats the script's writes so far and is dropped. With SYNC the commands
// run once more at the end, as those of a script that ran apart do.

const (
	errDebugBySHA   = "ERR Please use EVAL instead of EVALSHA for debugging"
	errDebugInMulti = "ERR scripts are not debugged in a transaction"
	errDebugWrites  = "ERR a script may write 1000 times under the debugger"
	mostDebugWrites = 1000
)

var (
	errRehearsed     = errors.New("the command was only rehearsed")
	errDebugOutdated = errors.New("nothing was changed: a command of the script has another reply by now")
)

// debugging is a client's session with the debugger.
type debugging struct {
	scriptHost
	keeps   bool // what the script changes
	granted bool // its flags have passed maxmemory

	client  Request // without a command
	db      uint8
	all     recording
	writes  []recorded
	held    int                     // bytes of both
	run     *runningScript          // nil before EVAL
	command [][]byte                // of the client, for the debugger
	next    func() ([]string, bool) // runs the script until the debugger has lines to show
	stop    func()
	last    []string // and result, when the script has ended
	result  []byte
}

// SCRIPT DEBUG YES|SYNC|NO
func scriptDebug(r *Request) {
	switch {
	case r.queued:
		r.Fail(errDebugInMulti)
	case r.Is(2, "no"):
		endDebugging(r.Session)
		r.OK()
	case r.Is(2, "yes"), r.Is(2, "sync"):
		r.Session.Debugger = &debugging{keeps: r.Is(2, "sync")}
		r.OK()
	default:
		r.Fail("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	}
}

// endDebugging ends what SCRIPT DEBUG has begun.
func endDebugging(s *frontend.Session) {
	if d, ok := s.Debugger.(*debugging); ok && d.run != nil {
		d.stop()
		d.run.run.Close()
	}
	s.Debugger = nil
}

// ForDebugger decides about a command of a client that has sent SCRIPT DEBUG. It returns the row that the command
// counts as, nil when it is served as usual. Unless there is a refusal, Debug is to run it.
func ForDebugger(h *Handler, s *frontend.Session, spec *Spec, args [][]byte) (as *Spec, refusal string) {
	switch {
	case s.Debugger.(*debugging).run != nil:
		return h.table.ByName["eval"], ""
	case spec == nil || !spec.Steps || spec.Name[0] != 'e' || h.Refusal(s, spec, args) != "":
		return nil, ""
	case s.Multi:
		return spec, errDebugInMulti
	case spec.Name != "eval" && spec.Name != "eval_ro":
		return spec, errDebugBySHA
	}
	return spec, ""
}

// Debug gives a command to the debugger, and waits until the script stops. The connection ends with the script, as that
// of Redis does.
func Debug(r *Request) {
	d := r.Session.Debugger.(*debugging)
	d.command = r.Args
	if d.run == nil {
		d.begin(r)
	}
	lines, stopped := d.resume()
	if stopped {
		writeLines(r.Reply, lines)
		return
	}
	d.end(r)
	endDebugging(r.Session)
	r.Session.Close = true
}

func writeLines(w *resp.Writer, lines []string) {
	w.Array(len(lines))
	for _, line := range lines {
		w.SimpleString(line)
	}
}

// begin makes the script of an EVAL ready. When there is none its error is the result.
func (d *debugging) begin(r *Request) {
	d.client, d.db = *r, r.Session.DB
	refused := resp.Writer{Proto: r.Reply.Proto}
	d.client.Reply = &refused
	keys, args, ok := d.client.scriptArgs(ErrNotInteger)
	s, err := script.Compile(string(r.Args[1]))
	switch {
	case !ok:
	case err != nil:
		refused.Error(err.Error())
	case r.permitted(s.Flags) != "":
		refused.Error(r.permitted(s.Flags))
	default:
		d.scriptHost = scriptHost{r: &d.client, out: &resp.Writer{}, readOnly: r.spec.Flags&ReadOnly != 0 || s.Flags&script.NoWrites != 0, slots: r.slotsOf(s.Flags)}
		d.debugged, d.granted = true, grants(s.Flags)
		d.run = &runningScript{run: r.Handler.scripts.engine.Start(), name: s.SHA, eval: true, args: r.Args}
		call := &script.Call{Keys: keys, Args: args, Proto: r.Reply.Proto, Host: d}
		d.next, d.stop = iter.Pull(func(show func([]string) bool) {
			defer d.survive()
			d.last, d.result = d.run.run.Debug(s, call, func(lines []string) [][]byte {
				if !show(lines) {
					return nil
				}
				return d.command
			})
		})
	}
	d.result = refused.Buf
}

// survive keeps a fault of ours from ending the node, as the store does for the body of a step.
func (d *debugging) survive() {
	if fault := recover(); fault != nil {
		d.client.Handler.Logger.Error("the debugger of scripts failed", "error", fault, "stack", string(debug.Stack()))
		d.keeps, d.result = false, d.refusal(ErrorText(engine.ErrPanic))
	}
}

// resume runs the script until it stops, or ends. SCRIPT KILL ends it meanwhile, and so does the end of its connection.
func (d *debugging) resume() (lines []string, stopped bool) {
	if d.run == nil {
		return nil, false
	}
	h, run := d.client.Handler, d.run.run
	defer context.AfterFunc(d.client.Ctx, func() { run.Stop("the client is gone") })()
	d.run.began = h.Now()
	h.scripts.running.during(d.run, func() { lines, stopped = d.next() })
	return lines, stopped
}

// end replies when the script has ended.
func (d *debugging) end(r *Request) {
	writeLines(r.Reply, append(d.last, "<endsession>"))
	if d.keeps && d.run != nil && !d.run.run.Ended() {
		if err := d.keep(r); err != nil {
			r.FailErr(err)
			return
		}
	}
	r.Reply.Raw(d.result)
}

// keep has the script's commands take effect.
func (d *debugging) keep(r *Request) error {
	r.Handler.wrote.Store(true)
	return r.Atomically(nil, false, func(s *Step) {
		if s.after = d.all.after; !d.all.again(s) {
			s.Access.Refuse(errDebugOutdated)
		}
	})
}

// Call rehearses a command of the script.
func (d *debugging) Call(args [][]byte, proto uint8) []byte {
	var one recording
	var db uint8
	err := d.client.Atomically(nil, false, func(s *Step) {
		for _, w := range d.writes {
			s.session.DB, s.admission = w.db, w.admission
			s.Do(&resp.Writer{Proto: w.proto}, w.spec, w.args)
		}
		one, s.session.DB = recording{}, d.db
		s.admission.granted = s.admission.granted || d.granted
		d.r, s.record, d.dropped = s.request(d.out, d.client.spec, d.client.Args), &one, false
		d.scriptHost.Call(args, proto)
		db, one.after = s.session.DB, s.after
		s.Access.Refuse(errRehearsed)
	})
	d.r = &d.client
	writes := slices.DeleteFunc(slices.Clone(one.commands), func(c recorded) bool { return c.spec.ChangesNothing() })
	switch {
	case !errors.Is(err, errRehearsed):
		return d.refusal(ErrorText(err))
	case len(d.writes)+len(writes) > mostDebugWrites:
		return d.refusal(errDebugWrites)
	}
	if d.keeps || len(writes) > 0 {
		d.held += sizeOfCopy(args)
	}
	d.db, d.writes = db, append(d.writes, writes...)
	if d.keeps && len(d.all.commands)+len(d.all.after) <= maxRecorded {
		d.all.commands, d.all.after = append(d.all.commands, one.commands...), append(d.all.after, one.after...)
	} else if d.keeps {
		d.run.run.Stop("the script has run too many commands for the debugger")
	}
	return d.out.Buf
}

// Held is about how many bytes the commands take that are kept to be repeated.
func (d *debugging) Held() int { return d.held }

func (d *debugging) refusal(text string) []byte {
	d.out.Buf = d.out.Buf[:0]
	d.out.Error(text)
	return d.out.Buf
}
