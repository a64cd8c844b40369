package pipeline

import (
	"errors"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp"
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
	p.request.Ctx, p.replyStart = p.s.Context(), len(p.s.Out.Buf)
	return p.started(transaction.StartExec(&p.request, &p.recorder, p.onTransacted))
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

// maxBatchedScripts limits the scripts that share one transaction.
const maxBatchedScripts = 32

// runScripts runs the script or function that ended the segment, in one transaction with those that follow it.
func (p *pipeline) runScripts() flow {
	all := p.gatherScripts()
	if len(all) <= 1 {
		return p.transact()
	}
	outs := make([]resp.Writer, len(all))
	over, err := transaction.StartScripts(all, outs, &p.scratch,
		func(err error) { p.resumeAfter(p.scriptsRan(all, outs, err)) })
	if !over {
		return suspended
	}
	return p.scriptsRan(all, outs, err)
}

// scriptsRan replies to scripts that shared a transaction. If it failed without effect, they run one by one.
func (p *pipeline) scriptsRan(all []command.Request, outs []resp.Writer, err error) flow {
	if err != nil && !errors.Is(err, cluster.ErrNoQuorum) && !errors.Is(err, cluster.ErrIndeterminate) {
		p.next -= len(all) - 1
		p.unbatched, p.request = len(all), all[0]
		return p.runScripts()
	}
	for i := range all {
		p.request = all[i]
		p.reply(outs[i].Buf, err)
	}
	p.flushStats()
	return proceed
}

// gatherScripts returns the script that ended the segment and those directly after it with the same quorum. It returns
// nil if the script runs by itself.
func (p *pipeline) gatherScripts() (all []command.Request) {
	if p.unbatched > 0 {
		p.unbatched--
		return nil
	}
	first := p.request
	for len(all) < maxBatchedScripts && p.mayJoin() {
		args := p.batch[p.next]
		if spec := p.h.Table().Find(args); spec == nil || !spec.IsScript || p.h.Refusal(p.s, spec, args) != "" {
			break
		}
		if all == nil {
			all = append(make([]command.Request, 0, min(1+len(p.batch)-p.next, maxBatchedScripts)), first)
		}
		p.next++
		p.setRequest(p.h.Table().Find(args), args, p.s.Quorum)
		all = append(all, p.request)
	}
	p.request = first
	return all
}
