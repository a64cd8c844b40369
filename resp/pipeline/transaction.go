package pipeline

import (
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// transact runs the command that ended the segment as a transaction of its own.
func (p *pipeline) transact() flow {
	if p.single == nil {
		p.single = transaction.NewSingle(p.onTransacted)
	}
	p.replyStart = len(p.s.Out.Buf)
	return p.started(p.single.Start(&p.request))
}

// exec runs EXEC, which ended the segment, as one transaction.
func (p *pipeline) exec() flow {
	if p.multi == nil {
		p.multi = transaction.NewExec(p.onTransacted)
	}
	p.request.Ctx, p.replyStart = p.s.Context(), len(p.s.Out.Buf)
	return p.started(p.multi.Start(&p.request))
}

// started handles the result of starting a transaction. If it has not completed, it will call transacted.
func (p *pipeline) started(over bool) flow {
	if !over {
		return suspended
	}
	p.finished(p.replyStart)
	return proceed
}

// transacted continues when a transaction has replied.
func (p *pipeline) transacted() {
	p.finished(p.replyStart)
	p.resume()
}

// forward runs the command that ended the segment on another node, or here if none accepts it, and resumes.
func (p *pipeline) forward(commands [][][]byte) {
	p.request.Ctx, p.replyStart = p.s.Context(), len(p.s.Out.Buf)
	db := p.s.DB
	ran := transaction.Forward(&p.request, commands)
	if ran {
		p.showForwarded(db, command.ExecRan(p.s.Out.Buf[p.replyStart:]))
		p.transacted()
		return
	}
	p.resumeAfter(p.dispatchLocal())
}

// showForwarded shows the current request to MONITOR if it is a script, or its commands if it is an EXEC that runs
// them. The node that runs it shows neither.
func (p *pipeline) showForwarded(db uint8, execRuns bool) {
	if p.request.Spec().IsScript {
		p.h.ShowForwarded(p.s, db, p.request.Args)
	} else if execRuns {
		p.h.ShowForwarded(p.s, db, p.queued...)
	}
}
