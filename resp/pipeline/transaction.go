package pipeline

import (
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
	return p.started(p.multi.Start(&p.request, &p.recorder))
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
	ran := transaction.Forward(&p.request, commands)
	if ran {
		p.transacted()
		return
	}
	p.resumeAfter(p.dispatchLocal())
}
