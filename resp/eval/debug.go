package eval

import (
	"context"
	"errors"
	"iter"
	"runtime/debug"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
	"github.com/kindredkv/kindred/resp/transaction"
)

// After SCRIPT DEBUG the client's next EVAL runs under a debugger, and all that the client sends from then on is for
// the debugger. The script holds no key while it stands still. Each of its commands is a step of its own, which repeats
// the script's writes so far and is dropped. With SYNC the commands run once more at the end, as those of a script that
// ran apart do.

const (
	errDebugBySHA   = "ERR Please use EVAL instead of EVALSHA for debugging"
	errDebugInMulti = "ERR scripts are not debugged in a transaction"
)

// debugging is a client's session with the debugger.
type debugging struct {
	scriptHost
	keeps bool // what the script changes

	client  command.Request // without a command
	dry     *transaction.DryRun
	run     *runningScript          // nil before EVAL
	command [][]byte                // of the client, for the debugger
	next    func() ([]string, bool) // runs the script until the debugger has lines to show
	stop    func()
	last    []string // and result, when the script has ended
	result  []byte
}

// SCRIPT DEBUG YES|SYNC|NO
func scriptDebug(r *command.Request) {
	switch {
	case r.Queued:
		r.Fail(errDebugInMulti)
	case r.Is(2, "no"):
		r.Session.EndDebugging()
		r.OK()
	case r.Is(2, "yes"), r.Is(2, "sync"):
		r.Session.Debugger = &debugging{keeps: r.Is(2, "sync")}
		r.OK()
	default:
		r.Fail("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	}
}

// Close ends the script, for Session.EndDebugging.
func (d *debugging) Close() {
	if d.run != nil {
		d.stop()
		d.run.run.Close()
	}
}

// ForDebugger decides about a command of a client that has sent SCRIPT DEBUG. It returns the row that the command
// counts as, nil when it is served as usual. Unless there is a refusal, Debug is to run it.
func ForDebugger(
	h *command.Handler, s *frontend.Session, spec *command.Spec, args [][]byte,
) (as *command.Spec, refusal string) {
	switch {
	case s.Debugger.(*debugging).run != nil:
		return h.Table().ByName["eval"], ""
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
func Debug(r *command.Request) {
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
	r.Session.EndDebugging()
	r.Session.Close = true
}

func writeLines(w *resp.Writer, lines []string) {
	w.Array(len(lines))
	for _, line := range lines {
		w.SimpleString(line)
	}
}

// begin makes the script of an EVAL ready. When there is none its error is the result.
func (d *debugging) begin(r *command.Request) {
	d.client = *r
	refused := resp.Writer{Proto: r.Reply.Proto}
	d.client.Reply = &refused
	keys, args, ok := scriptArgs(&d.client, command.ErrNotInteger)
	s, err := script.Compile(string(r.Args[1]))
	switch {
	case !ok:
	case err != nil:
		refused.Error(err.Error())
	case transaction.AdmitScript(r, s.Flags) != "":
		refused.Error(transaction.AdmitScript(r, s.Flags))
	default:
		d.scriptHost = scriptHost{
			r: &d.client, out: &resp.Writer{}, readOnly: r.Spec().Flags&command.ReadOnly != 0 ||
				s.Flags&script.NoWrites != 0, slots: r.SlotRule(s.Flags),
		}
		d.debugged, d.dry = true, transaction.NewDryRun(r, s.Flags, d.keeps)
		d.run = &runningScript{run: Of(r.Handler).scripts.engine.Start(), name: s.SHA, eval: true, args: r.Args}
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
		d.keeps, d.result = false, d.refusal(command.ErrorText(engine.ErrPanic))
	}
}

// resume runs the script until it stops, or ends. SCRIPT KILL ends it meanwhile, and so does the end of its connection.
func (d *debugging) resume() (lines []string, stopped bool) {
	if d.run == nil {
		return nil, false
	}
	h, run := Of(d.client.Handler), d.run.run
	defer context.AfterFunc(d.client.Ctx, func() { run.Stop("the client is gone") })()
	d.run.began = h.Now()
	h.scripts.running.during(d.run, func() { lines, stopped = d.next() })
	return lines, stopped
}

// end replies when the script has ended.
func (d *debugging) end(r *command.Request) {
	writeLines(r.Reply, append(d.last, "<endsession>"))
	if d.keeps && d.run != nil && !d.run.run.Ended() {
		if err := d.dry.Commit(r); err != nil {
			r.FailErr(err)
			return
		}
	}
	r.Reply.Raw(d.result)
}

// Call runs a command of the script, without effect.
func (d *debugging) Call(args [][]byte, proto uint8) []byte {
	err := d.dry.Call(&d.client, args, func(r *command.Request) {
		d.r, d.dropped = r, false
		d.scriptHost.Call(args, proto)
	})
	d.r = &d.client
	switch {
	case errors.Is(err, transaction.ErrDryRunFull):
		d.run.run.Stop(err.Error())
	case err != nil:
		return d.refusal(command.ErrorText(err))
	}
	return d.out.Buf
}

// Held is about how many bytes the commands take that are kept to be repeated.
func (d *debugging) Held() int { return d.dry.Held() }

func (d *debugging) refusal(text string) []byte {
	d.out.Buf = d.out.Buf[:0]
	d.out.Error(text)
	return d.out.Buf
}
