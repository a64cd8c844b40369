package pipeline

import (
	"errors"

	"github.com/kindredkv/kindred/cluster"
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

// maxBatchedScripts limits the scripts that share one transaction.
const maxBatchedScripts = 32

// runScripts runs the script or function that ended the segment, in one transaction with those that follow it.
func (p *pipeline) runScripts() flow {
	p.scripts.Requests = p.gatherScripts(p.scripts.Requests)
	if len(p.scripts.Requests) == 0 {
		return p.transact()
	}
	over, err := p.scripts.Start(&p.scratch, p.onScriptsRan)
	if !over {
		return suspended
	}
	return p.scriptsRan(err)
}

// scriptsRan replies to scripts that shared a transaction. If it failed without effect, they run one by one.
func (p *pipeline) scriptsRan(err error) flow {
	all := p.scripts.Requests
	if err != nil && !errors.Is(err, cluster.ErrNoQuorum) && !errors.Is(err, cluster.ErrIndeterminate) {
		p.next -= len(all) - 1
		p.unbatched, p.request = len(all), all[0]
		p.scripts.Clear()
		return p.runScripts()
	}
	for i := range all {
		p.request = all[i]
		p.reply(p.scripts.Reply(i), err)
	}
	p.scripts.Clear()
	p.flushStats()
	return proceed
}

// gatherScripts fills all with the script that ended the segment and those directly after it with the same quorum. It
// leaves all empty if the script runs by itself.
func (p *pipeline) gatherScripts(all []command.Request) []command.Request {
	if p.unbatched > 0 {
		p.unbatched--
		return all
	}
	for len(all) < maxBatchedScripts && p.mayJoin() {
		args := p.batch[p.next]
		spec := p.h.Table().Find(args)
		if spec == nil || !spec.IsScript || p.h.Refusal(p.s, spec, args) != "" {
			break
		}
		if len(all) == 0 {
			all = append(all, p.request)
		}
		p.next++
		p.ticket.Add(costOf(args))
		all = append(all, p.h.NewRequest(p.s, spec, args, p.s.Quorum))
	}
	return all
}
