package pipeline

import (
	"context"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// gatherRemote looks at the command that has ended the segment. One for another region joins the segment instead,
// unless it blocks, so that a pipeline costs one round trip. It reports whether more commands may follow.
func (p *pipeline) gatherRemote() (open bool) {
	spec := p.request.Spec()
	home, commands := transaction.HomeOf(&p.request)
	if home == "" || p.debugged || spec.Flags&command.Blocking != 0 {
		return false
	}
	var previous *cluster.Forwarded
	if p.used > 0 {
		previous = p.commands[p.used-1].Forwarded
	}
	c, watches := p.freeCommand(), p.queued != nil && len(p.s.Watched) > 0
	remote := transaction.NewRemote(&p.request, c, home, commands, previous)
	p.remote, p.ended = append(p.remote, remote), false
	p.items = append(p.items, item{spec: spec, command: c, silent: p.muted})
	if p.queued != nil {
		p.recorder.SentExec(c, p.queued)
	}
	if watches && p.h.Cluster.Monitor().Wanted() { // only the reply tells whether its commands have run
		p.recorder.RanUnshown(spec, c.Args)
		p.watching = c
		return false
	}
	p.showForwarded(p.s.DB, true)
	p.recorder.Ran(spec, c.Args)
	p.queued = nil
	return !remote.Selects()
}

// finishRemote sets the replies of the segment's transactions in other regions.
func (p *pipeline) finishRemote() {
	db := p.s.DB
	for _, remote := range p.remote {
		remote.Finish(p.s)
	}
	p.remote = nil
	if c := p.watching; c != nil {
		p.showForwarded(db, command.ExecRan(c.Reply))
		p.h.Show(p.s, p.request.Spec(), c.Args)
		p.watching, p.queued = nil, nil
	}
}

// remoteWait is a client that is blocked in another region.
type remoteWait struct {
	transaction.HomeWait
	ctx    context.Context // of its request
	cancel context.CancelFunc
	ending atomic.Uint32 // a command.WaitEnd
}

// End ends the client's waiting. The home may be sending an element, so it is asked to end the wait itself. After a
// move it does so anyway.
func (w *remoteWait) End(why command.WaitEnd) {
	if why == command.EndedByMove || !w.ending.CompareAndSwap(uint32(command.NotEnded), uint32(why)) {
		return
	}
	go func() {
		if confirmed := w.Unblock(w.ctx); !confirmed {
			w.cancel()
		}
	}()
}

// Timed reports that this node keeps no timer for the client.
func (w *remoteWait) Timed() bool { return false }

// blockAtHome runs the blocking command that ended the segment in another region, and resumes.
func (p *pipeline) blockAtHome(home string) {
	p.copyBatch()
	ctx, cancel := context.WithCancel(p.s.Context())
	defer cancel()
	w := &remoteWait{HomeWait: transaction.NewHomeWait(&p.request, home), ctx: ctx, cancel: cancel}
	p.request.BeginWait(w, p.copied)
	reply, err := w.Run(ctx)
	p.request.EndWait()
	replyStart := len(p.s.Out.Buf)
	switch {
	case p.s.Context().Err() != nil:
		p.s.Close = true
	case err == nil && !command.IsNull(reply), err != nil && ctx.Err() == nil:
		p.request.ReplyWith(reply, err)
	case command.WaitEnd(w.ending.Load()) == command.EndedByUnblock:
		p.s.Out.Error(command.ErrUnblocked)
	default:
		p.s.Out.NullArray()
	}
	p.clock = p.h.Now() // time spent blocked is not part of the command's duration
	p.finished(replyStart)
	p.resume()
}
