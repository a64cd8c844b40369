package pipeline

import (
	"bytes"
	"context"
	"errors"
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
	"github.com/kindredkv/kindred/resp/transaction"
)

// blocked is a client that waits by a blocking command, or is about to. The steps:
//
//	block  the arguments are read, and the cluster has the client attempt its keys.
//	Waiting  all attempts were in vain. From here on a timer, CLIENT UNBLOCK and the end of the connection may end it.
//	Done  the reply is made, and the pipeline goes on.
//
// There is no goroutine behind it.
type blocked struct {
	p      *pipeline
	spec   *command.Spec
	args   [][]byte
	wanted command.Wanted
	waiter blocking.Waiter
	began  time.Time

	command cluster.Command // the attempt under way
	reply   []byte          // of the attempt that has settled it
	took    []byte          // what that attempt has answered, when it took something
	key     int             // and the key it took from, among the waiter's

	waits bool // Waiting was called
	ctx   context.Context
	timer *time.Timer
	unctx func() bool
	state atomic.Uint32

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
	p.countBefore()
	mark := len(p.s.Out.Buf)
	w, ok := spec.Block.Read(&p.request)
	if ok && w.Last-w.First >= command.MaxWaitKeys {
		p.request.Fail(command.ErrManyKeys)
		ok = false
	}
	if !ok {
		p.finished(mark)
		return proceed
	}
	b := &blocked{p: p, spec: spec, args: p.request.Args, wanted: w, began: p.clock}
	b.waiter = blocking.Waiter{
		Client: b, Quorum: p.request.Quorum, Keys: waitKeys(&p.request, spec.Block.Kind, w.First, w.Last),
	}
	b.waiter.Wants = int(w.Count)
	p.h.Cluster.Wait(&b.waiter)
	waits := b.state.CompareAndSwap(blockStarting, blockWaiting)
	return flow(!waits)
}

func waitKeys(r *command.Request, kind object.Kind, first, last int) []blocking.Key {
	keys := make([]blocking.Key, 0, last-first+1)
	for i := first; i <= last; i++ {
		keys = append(keys, blocking.Key{Key: object.Key{DB: r.Session.DB, Name: string(r.Args[i])}, Kind: kind})
	}
	return keys
}

// Waiting is watch.Client's.
func (b *blocked) Waiting() {
	s := b.p.s
	b.p.own()
	b.args = b.p.request.Args
	b.waits = true
	b.ctx = s.Context()
	b.p.request.BeginWait(b, b.p.copied)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unctx = context.AfterFunc(b.ctx, func() { b.End(command.EndedByHangUp) })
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

// Done is watch.Client's.
func (b *blocked) Done(left bool) {
	p := b.p
	if b.waits {
		b.stop()
	}
	mark := len(p.s.Out.Buf)
	switch {
	case b.waits && b.ctx.Err() != nil:
		p.s.Close = true
		if !left {
			b.undo()
		}
	case !left:
		p.s.Out.Raw(b.reply)
	case b.ending == command.EndedByUnblock:
		p.s.Out.Error(command.ErrUnblocked)
	default:
		p.s.Out.NullArray()
	}
	p.replied(b.spec, mark)
	if b.waits {
		p.clock = p.h.Now() // the time that a client has waited is not what the command took
	}
	p.count()
	starting := b.state.CompareAndSwap(blockStarting, blockFinished)
	if !starting {
		p.resume()
	}
}

// stop ends what Waiting has begun.
func (b *blocked) stop() {
	b.unctx()
	if b.timer != nil {
		b.timer.Stop()
	}
	b.p.request.EndWait()
}

// undo puts back what was taken for a client that is gone.
func (b *blocked) undo() {
	if b.took == nil || b.spec.Block.Undo == nil {
		return
	}
	h, key := b.p.h, []byte(b.waiter.Keys[b.key].Name)
	c := b.p.request.Command(b.spec.Block.Undo(b.args, key, b.took)...)
	c.DB = b.command.DB // SWAPDB may have been there since
	done := func() {
		if c.Err != nil || len(c.Reply) > 0 && c.Reply[0] == '-' {
			h.Logger.Warn("what was taken for a client that is gone could not be put back", "key", string(key),
				"reply", string(c.Reply), "error", c.Err)
		}
	}
	executeThen(h, []*cluster.Command{c}, done)
}

// executeThen runs commands, and calls then when they are done, on whichever goroutine that is.
func executeThen(h *command.Handler, commands []*cluster.Command, then func()) {
	over := h.Cluster.Execute(commands, then)
	if over {
		then()
	}
}

// Try is watch.Client's. All attempts are of blocked clients: no others wait for their types.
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
	commands := make([]*cluster.Command, 0, len(attempts))
	for _, a := range attempts {
		c := a.Waiter.Client.(*blocked)
		if !a.First && h.IsPaused(c.spec) {
			continue // until the next offer
		}
		args := c.attempt(a)
		if spec := h.Table().Find(args); spec.Run == nil || spec.CrossesSlots(args) {
			open.Add(1)
			go func() {
				c.alone(a, spec, args)
				ended()
			}()
			continue
		}
		c.prepare(args)
		c.command.Silent = a.Check // an empty key is no miss of the client's
		commands = append(commands, &c.command)
	}
	ran := func() {
		for _, a := range attempts {
			if c := a.Waiter.Client.(*blocked); c.command.Args != nil {
				c.judge(a, c.command.Reply, c.command.Err)
				c.command.Args = nil
			}
		}
		ended()
	}
	if len(commands) == 0 {
		ran()
		return
	}
	executeThen(h, commands, ran)
}

// checks are the commands that find out whether a key is of a type, and how many elements it has.
var checks = map[object.Kind][]byte{object.List: []byte("llen"), object.ZSet: []byte("zcard")}

// attempt is the command that makes an attempt.
func (b *blocked) attempt(a *blocking.Attempt) [][]byte {
	key := b.args[b.wanted.First+a.Key]
	if a.Check {
		return [][]byte{checks[b.spec.Block.Kind], key}
	}
	w := b.wanted
	if a.Most > 0 {
		w.Count = min(w.Count, int64(a.Most))
	}
	return b.spec.Block.Attempt(b.args, &w, key)
}

// prepare makes args the command of the attempt.
func (b *blocked) prepare(args [][]byte) {
	spec := b.p.h.Table().Find(args)
	first, _, _ := spec.Keys(args)
	command.Prepare(&b.command, spec, args, object.SlotOf(args[first]))
	b.command.DB = b.p.h.Cluster.Databases().Stored(b.waiter.Keys[0].DB)
	b.command.Proto, b.command.Quorum = b.p.s.Out.Proto, b.waiter.Quorum
	if b.p.s.NoTouch {
		b.command.Mode |= cluster.Untouched
	}
}

// alone makes an attempt by a command on keys of several slots.
func (b *blocked) alone(a *blocking.Attempt, spec *command.Spec, args [][]byte) {
	out := resp.Writer{Proto: b.p.s.Out.Proto}
	r := b.p.h.NewRequest(b.p.s, spec, args, b.waiter.Quorum)
	r.Ctx, r.Reply = context.Background(), &out
	err := transaction.RunAsTransaction(&r, &out)
	b.judge(a, out.Buf, err)
}

// judge takes the outcome of an attempt. A client that waits already does not see errors that will pass: that too few
// nodes can be reached, or that the key is of another type now.
func (b *blocked) judge(a *blocking.Attempt, reply []byte, err error) {
	down := errors.Is(err, cluster.ErrClusterDown) || errors.Is(err, cluster.ErrClosed)
	w := resp.Writer{Proto: b.p.s.Out.Proto}
	switch {
	case !a.First && (down || bytes.HasPrefix(reply, []byte("-CLUSTERDOWN"))):
		a.Outcome = blocking.Unavailable
		return
	case err != nil:
		w.Error(command.ErrorText(err))
	case len(reply) > 0 && reply[0] == '-':
		if !a.First && b.spec.Block.Undo != nil && bytes.HasPrefix(reply, []byte("-WRONGTYPE")) {
			return
		}
		w.Raw(reply)
	case a.Check:
		a.Found, _ = strconv.Atoi(strings.TrimSpace(string(reply[min(1, len(reply)):])))
		return
	case command.TookNothing(reply):
		return
	default:
		b.took, b.key = bytes.Clone(reply), a.Key
		if b.spec.Block.Reply == nil {
			w.Raw(reply)
		} else {
			b.spec.Block.Reply(&w, b.args[b.wanted.First+a.Key], reply)
		}
	}
	a.Outcome, b.reply = blocking.Settled, w.Buf
}

func (b *blocked) Timed() bool { return b.wanted.Timeout > 0 }
