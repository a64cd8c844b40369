package pipeline

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// blocked is a client in a blocking command. It needs no goroutine, and has three phases:
//
//	block    parses the arguments and registers with the cluster, which triggers an attempt on each key.
//	Waiting  all attempts found nothing. A timeout, CLIENT UNBLOCK or a disconnect can end the wait.
//	Done     writes the reply and resumes the pipeline.
type blocked struct {
	p      *pipeline
	spec   *command.Spec
	args   [][]byte
	wanted command.Wanted
	waiter blocking.Waiter
	began  time.Time

	command cluster.Command // the latest attempt that could take something
	tried   [][]byte        // its arguments
	taken   []byte          // its reply, if it has taken something
	reply   []byte          // the client's reply, from the final attempt

	waits        bool // Waiting was called
	ctx          context.Context
	timer        *time.Timer
	stopCtxWatch func() bool
	state        atomic.Uint32

	mu     sync.Mutex // guards ending
	ending command.WaitEnd
}

const (
	blockStarting uint32 = iota
	blockWaiting
	blockFinished
)

// block runs a blocking command.
func (p *pipeline) block() flow {
	spec := p.request.Spec()
	replyStart := len(p.s.Out.Buf)
	w, ok := spec.Block.Read(&p.request)
	if ok && w.Last-w.First >= command.MaxWaitKeys {
		p.request.Fail(command.ErrManyKeys)
		ok = false
	}
	if !ok {
		p.finished(replyStart)
		return proceed
	}
	b := &blocked{p: p, spec: spec, args: p.request.Args, wanted: w, began: p.clock}
	b.waiter = blocking.Waiter{
		Client: b, Quorum: p.request.Quorum, Keys: waitKeys(&p.request, spec.Block.Kind, w.First, w.Last),
	}
	b.waiter.Wants, b.waiter.Atomic = int(w.Count), p.h.Cluster.IsSerial(p.request.Quorum, b.args[w.First:w.Last+1])
	p.h.Cluster.Wait(&b.waiter)
	waits := b.state.CompareAndSwap(blockStarting, blockWaiting)
	return flow(!waits)
}

func waitKeys(r *command.Request, kind object.Kind, first, last int) []blocking.Key {
	keys := make([]blocking.Key, 0, last-first+1)
	for i := first; i <= last; i++ {
		keys = append(keys, blocking.Key{DB: r.Session.DB, Name: string(r.Args[i]), Kind: kind})
	}
	return keys
}

// Waiting implements blocking.Client.
func (b *blocked) Waiting() {
	s := b.p.s
	b.p.copyBatch()
	b.args = b.p.request.Args
	b.waits = true
	b.ctx = s.Context()
	b.p.request.BeginWait(b, b.p.copied)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopCtxWatch = context.AfterFunc(b.ctx, func() { b.End(command.EndedByHangUp) })
	if b.wanted.Timeout > 0 {
		b.timer = time.AfterFunc(b.wanted.Timeout-b.p.h.Now().Sub(b.began), func() { b.End(command.EndedByTimeout) })
	}
}

// End ends the client's waiting.
func (b *blocked) End(why command.WaitEnd) {
	b.mu.Lock()
	if b.ending == command.NotEnded {
		b.ending = why
	}
	b.mu.Unlock()
	b.p.h.Cluster.Leave(&b.waiter)
}

// Done implements blocking.Client.
func (b *blocked) Done(left bool) {
	p := b.p
	if b.waits {
		b.stop()
	}
	replyStart := len(p.s.Out.Buf)
	switch {
	case b.waits && b.ctx.Err() != nil:
		p.s.Close = true
		if !left && errors.Is(context.Cause(b.ctx), frontend.ErrServerClosed) {
			p.s.Out.Raw(b.reply)
		} else if !left {
			b.undo()
		}
	case !left:
		p.s.Out.Raw(b.reply)
	case b.ending == command.EndedByUnblock:
		p.s.Out.Error(command.ErrUnblocked)
	case b.ending == command.EndedByMove:
		p.s.Out.Error(command.ErrMoved)
	default:
		p.s.Out.NullArray()
	}
	p.replied(b.spec, replyStart)
	if b.waits {
		p.clock = p.h.Now() // time spent blocked is not part of the command's duration
	}
	p.flushStats()
	starting := b.state.CompareAndSwap(blockStarting, blockFinished)
	if !starting {
		p.resume()
	}
}

// stop releases what Waiting set up.
func (b *blocked) stop() {
	b.stopCtxWatch()
	if b.timer != nil {
		b.timer.Stop()
	}
	b.p.request.EndWait()
}

// undo pushes back the elements that were popped for a client that has disconnected.
func (b *blocked) undo() {
	if b.spec.Block.Undo == nil || b.taken == nil {
		return
	}
	h, c := b.p.h, b.p.request.Command(b.spec.Block.Undo(b.tried, b.taken)...)
	c.DB = b.command.DB // SWAPDB may have run since
	done := func() {
		if command.Failed(c) {
			h.Logger.Warn("cannot restore elements popped for a disconnected client", "key", string(c.Args[1]),
				"reply", string(c.Reply), "error", c.Err)
		}
	}
	executeThen(h, []*cluster.Command{c}, done)
}

// executeThen runs commands and calls then on whichever goroutine completes them. Those that their coordinator does not
// know are repeated as their Spec.Fallback.
func executeThen(h *command.Handler, commands []*cluster.Command, then func()) {
	ran := func() {
		var again []*cluster.Command
		for _, c := range commands {
			if !bytes.HasPrefix(c.Reply, []byte("-"+command.ErrNotAtCoordinator)) {
				continue
			}
			if fallback := h.Table().Find(c.Args).Fallback; fallback != nil {
				*c = cluster.Command{
					Args: fallback(c.Args), FirstKey: c.FirstKey, LastKey: c.LastKey, KeyStep: c.KeyStep, Slot: c.Slot,
					DB: c.DB, Proto: c.Proto, Mode: c.Mode, Quorum: c.Quorum, By: c.By,
				}
				again = append(again, c)
			}
		}
		if len(again) > 0 {
			executeThen(h, again, then)
		} else {
			then()
		}
	}
	if over := h.Cluster.Execute(commands, ran); over {
		ran()
	}
}

// Try implements blocking.Client. Every attempt belongs to a *blocked: no other client waits for these types.
func (b *blocked) Try(attempts []*blocking.Attempt, done func()) {
	h := b.p.h
	var open atomic.Int32
	open.Store(1)
	ended := func() {
		left := open.Add(-1)
		if left == 0 {
			done()
		}
	}
	commands, sent := make([]*cluster.Command, 0, len(attempts)), make([]*blocking.Attempt, 0, len(attempts))
	for _, a := range attempts {
		c := a.Waiter.Client.(*blocked)
		if !a.First && h.IsPaused(c.spec) {
			continue // retried at the next notification
		}
		if refusal := (resp.Writer{}); !a.First && h.RefusesWaiter(&refusal, c.p.s, c.spec, c.args) {
			a.Outcome, c.reply = blocking.Completed, refusal.Buf
			continue
		}
		args := c.attempt(a)
		if spec := h.Table().Find(args); spec.Run == nil || spec.CrossesSlots(args) {
			open.Add(1)
			c.attemptInTxn(a, spec, args, ended)
			continue
		}
		commands, sent = append(commands, c.prepare(args, a.Check)), append(sent, a)
	}
	ran := func() {
		for i, a := range slices.Backward(sent) {
			a.Waiter.Client.(*blocked).recordOutcome(a, commands[i].Reply, commands[i].Err)
			commands[i].Args = nil
		}
		ended()
	}
	if len(commands) == 0 {
		ran()
		return
	}
	executeThen(h, commands, ran)
}

// checks are the commands that verify a key's type and return its length.
var checks = map[object.Kind][]byte{object.List: []byte("llen"), object.ZSet: []byte("zcard")}

// attempt returns the command to run for a.
func (b *blocked) attempt(a *blocking.Attempt) [][]byte {
	keys := b.args[b.wanted.First:]
	if a.Check {
		return [][]byte{checks[b.spec.Block.Kind], keys[a.Key]}
	}
	w, from := b.wanted, a.Key
	if b.waiter.Atomic {
		from = 0
	} else if a.Max > 0 && !w.Exact {
		w.Count = min(w.Count, int64(a.Max))
	}
	b.tried = b.spec.Block.Attempt(b.args, &w, keys[from:a.Key+1])
	return b.tried
}

// prepare returns the command of an attempt.
func (b *blocked) prepare(args [][]byte, check bool) *cluster.Command {
	c, spec := &b.command, b.p.h.Table().Find(args)
	if check {
		c = &cluster.Command{}
	}
	first, _, _ := spec.Keys(args)
	command.Prepare(c, spec, args, object.SlotOf(args[first]))
	c.DB = b.p.h.Cluster.Databases().Stored(b.waiter.Keys[0].DB)
	c.Proto, c.Quorum = b.p.s.Out.Proto, b.waiter.Quorum
	b.p.h.ApplySession(c, spec, b.p.s)
	c.Silent = check // an empty key is not a keyspace miss
	return c
}

// attemptInTxn runs an attempt that needs a transaction, such as one on keys of several slots.
func (b *blocked) attemptInTxn(a *blocking.Attempt, spec *command.Spec, args [][]byte, done func()) {
	out := resp.Writer{Proto: b.p.s.Out.Proto}
	r := b.p.h.NewRequest(b.p.s, spec, args, b.waiter.Quorum)
	r.Ctx, r.Reply = context.Background(), &out
	b.command.DB = r.Databases.Stored(b.waiter.Keys[0].DB) // for undo
	transaction.StartAttempt(&r, b.args, a.Key, &out, func(err error) {
		if b.recordOutcome(a, out.Buf, err); a.Outcome == blocking.Unavailable {
			a.Outcome = blocking.Skipped
		}
		done()
	})
}

// recordOutcome records the result of an attempt. A client that is already waiting does not see transient errors: too
// few reachable nodes, or a key that has changed its type. If that may be an earlier key, the client sees the error, as
// in Redis: it could never be served.
func (b *blocked) recordOutcome(a *blocking.Attempt, reply []byte, err error) {
	down := errors.Is(err, cluster.ErrClusterDown) || errors.Is(err, cluster.ErrClosed)
	w := resp.Writer{Proto: b.p.s.Out.Proto}
	switch {
	case !a.First && (down || bytes.HasPrefix(reply, []byte("-CLUSTERDOWN"))):
		a.Outcome = blocking.Unavailable
		return
	case err != nil:
		w.Error(b.p.h.ErrorTextFor(b.p.s, err))
	case len(reply) > 0 && reply[0] == '-':
		oneKey := b.spec.Block.Undo != nil && (!b.waiter.Atomic || a.Key == 0)
		if !a.First && oneKey && bytes.HasPrefix(reply, []byte("-WRONGTYPE")) {
			return
		}
		w.Raw(reply)
	case a.Check:
		a.Found, _ = strconv.Atoi(strings.TrimSpace(string(reply[min(1, len(reply)):])))
		return
	case command.IsNull(reply):
		if b.wanted.Exact {
			a.Outcome = blocking.Skipped
		}
		return
	default:
		b.spec.Block.Reply(&w, reply)
		b.taken = reply
	}
	a.Outcome, b.reply = blocking.Completed, w.Buf
}

func (b *blocked) Timed() bool { return b.wanted.Timeout > 0 }
