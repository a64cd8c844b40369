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

// After SCRIPT DEBUG the client's next EVAL runs under a debugger, which receives everything the client sends from then
// on. The script holds no locks while it is paused. Each of its commands runs in a separate transaction, which replays
// the script's earlier writes and is then discarded. With SYNC the commands are replayed and committed at the end, like
// those of a slow script that ran optimistically.

const (
	errDebugBySHA   = "ERR Please use EVAL instead of EVALSHA for debugging"
	errDebugInMulti = "ERR scripts are not debugged in a transaction"
)

// debugSession is a client's session with the script debugger.
type debugSession struct {
	scriptHost
	commit bool // SYNC: commit the script's writes

	client  command.Request // the client's request, for use outside a transaction
	dry     *transaction.DryRun
	run     *runningScript          // nil before EVAL
	command [][]byte                // the client's latest debugger command
	next    func() ([]string, bool) // runs the script until the debugger has lines to show
	stop    func()
	last    []string // final output; set with result when the script ends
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
		r.Session.Debugger = &debugSession{commit: r.Is(2, "sync")}
		r.OK()
	default:
		r.Fail("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	}
}

// Close ends the script, for Session.EndDebugging.
func (d *debugSession) Close() {
	if d.run != nil {
		d.stop()
		d.run.run.Close()
	}
}

// ForDebugger routes a command from a client that has sent SCRIPT DEBUG. It returns the spec to account the command to,
// or nil if the command is served normally. Otherwise the caller must run it with Debug, unless refusal is set.
func ForDebugger(
	h *command.Handler, s *frontend.Session, spec *command.Spec, args [][]byte,
) (as *command.Spec, refusal string) {
	switch {
	case s.Debugger.(*debugSession).run != nil:
		return h.Table().ByName["eval"], ""
	case spec == nil || !spec.IsScript || spec.Name[0] != 'e' || h.Refusal(s, spec, args, s.Quorum) != "":
		return nil, ""
	case s.Multi:
		return spec, errDebugInMulti
	case spec.Name != "eval" && spec.Name != "eval_ro":
		return spec, errDebugBySHA
	}
	return spec, ""
}

// Debug passes a command to the debugger and waits until the script pauses or ends. As in Redis, the connection is
// closed when the script ends.
func Debug(r *command.Request) {
	d := r.Session.Debugger.(*debugSession)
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

// begin prepares the script of an EVAL. If that fails, the error becomes the result.
func (d *debugSession) begin(r *command.Request) {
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
			lacksReplicas: r.Handler.LacksReplicas(r.Session),
		}
		d.debugged, d.dry = true, transaction.NewDryRun(r, s.Flags, d.commit)
		d.run = &runningScript{run: Of(r.Handler).scripts.engine.Start(), name: s.SHA, eval: true, args: r.Args}
		call := &script.Call{Keys: keys, Args: args, Proto: r.Reply.Proto, Host: d}
		d.next, d.stop = iter.Pull(func(show func([]string) bool) {
			defer d.recoverPanic()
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

// recoverPanic keeps an internal panic from crashing the node, as the store does for a transaction function.
func (d *debugSession) recoverPanic() {
	if errText := recover(); errText != nil {
		d.client.Handler.Logger.Error("the debugger of scripts failed",
			"error", errText, "stack", string(debug.Stack()))
		d.commit, d.result = false, d.refusal(command.ErrorText(engine.ErrPanic))
	}
}

// resume runs the script until it pauses or ends. SCRIPT KILL or a disconnect ends it.
func (d *debugSession) resume() (lines []string, stopped bool) {
	if d.run == nil {
		return nil, false
	}
	h, run := Of(d.client.Handler), d.run.run
	defer context.AfterFunc(d.client.Ctx, func() { run.Stop("the client is gone") })()
	d.run.began = h.Now()
	h.scripts.running.during(d.run, func() { lines, stopped = d.next() })
	return lines, stopped
}

// end writes the final reply, after committing the writes in SYNC mode.
func (d *debugSession) end(r *command.Request) {
	writeLines(r.Reply, append(d.last, "<endsession>"))
	if d.commit && d.run != nil && !d.run.run.Ended() {
		if err := d.dry.Commit(r); err != nil {
			r.FailErr(err)
			return
		}
	}
	r.Reply.Raw(d.result)
}

// Call runs one of the script's commands without committing it.
func (d *debugSession) Call(args [][]byte, proto uint8) []byte {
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

// Held returns the approximate size in bytes of the commands kept for replay.
func (d *debugSession) Held() int { return d.dry.Held() }

func (d *debugSession) refusal(text string) []byte {
	d.out.Buf = d.out.Buf[:0]
	d.out.Error(text)
	return d.out.Buf
}
