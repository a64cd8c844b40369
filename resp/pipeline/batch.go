package pipeline

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// A transaction takes along those that directly follow it: see transaction.Batch. The pipeline advances past them after
// they have run, so any that do not are gathered later as usual.

// runBatch runs the transaction that ended the segment, together with those that may join it.
func (p *pipeline) runBatch() flow {
	if p.unbatched > 0 {
		p.unbatched--
	} else if p.mayJoin() {
		p.gatherBatch()
	}
	if len(p.shared.Requests) < 2 {
		p.shared.Clear()
		if p.s.Multi {
			return p.exec()
		}
		return p.transact()
	}
	return p.startBatch()
}

func (p *pipeline) startBatch() flow {
	over, err := p.shared.Start(p.onBatchRan)
	if !over {
		return suspended
	}
	return p.batchRan(err)
}

// gatherBatch fills the batch while admission control has room, since wide transactions conflict more. Scripts are not
// mixed with other commands, which MONITOR shows later, nor are MGET and its kind, which can also be split.
func (p *pipeline) gatherBatch() {
	r, rest := transaction.Batched{Request: p.request}, p.batch[p.next:]
	if p.s.Multi {
		if r.Queued = p.s.Transaction.Commands; !transaction.BatchesExec(p.h, p.s, r.Queued) {
			return
		}
	}
	for p.shared.Add(&r, &p.scratch.Names) && p.mayJoin() {
		spec, sent := p.nextBatched(rest)
		if spec == nil || spec.IsScript != r.Spec().IsScript || spec.ReadsEachKey() != r.Spec().ReadsEachKey() ||
			!p.accepts(sent) || !p.ticket.Grow(costOfTransaction(sent)) {
			return
		}
		last := len(sent) - 1
		r.Request, r.Queued, rest = p.h.NewRequest(p.s, spec, sent[last], p.s.Quorum), nil, rest[len(sent):]
		if last > 0 {
			r.Queued = sent[1:last]
		}
	}
}

// nextBatched returns the leading transaction of some commands if it may be batched: one command, or all from MULTI to
// EXEC. spec is that of the last, or nil.
func (p *pipeline) nextBatched(rest [][][]byte) (spec *command.Spec, sent [][][]byte) {
	if len(rest) == 0 {
		return nil, nil
	}
	switch spec = p.h.Table().Find(rest[0]); {
	case spec == nil:
	case transaction.Batches(spec, rest[0]):
		return spec, rest[:1]
	case spec.FullName() == "multi":
		isExec := func(args [][]byte) bool { return command.EqualFold(args[0], "exec") }
		end := slices.IndexFunc(rest[:min(len(rest), transaction.MaxBatched+2)], isExec)
		if end > 0 && transaction.BatchesExec(p.h, p.s, rest[1:end]) {
			return p.h.Table().Find(rest[end]), rest[:end+1]
		}
	}
	return nil, nil
}

// batchRan replies to requests that shared a transaction. If it failed without effect, or only one has fitted, the
// others run one by one.
func (p *pipeline) batchRan(err error) flow {
	all, ran := p.shared.Requests, p.shared.Ran()
	switch splits := p.request.Spec().ReadsEachKey(); {
	case splits && err != nil:
		p.shared.Clear()
		return p.readOptimistically()
	case splits:
	case errors.Is(err, cluster.ErrNoQuorum) || errors.Is(err, cluster.ErrIndeterminate):
		ran = len(all)
	case err != nil:
		p.unbatched = len(all)
		p.shared.Clear()
		return p.runBatch()
	case ran == 1:
		p.unbatched = len(all) - 1
	}
	if p.s.Multi {
		command.EndMulti(p.s)
	}
	for i := range ran {
		if i > 0 {
			p.skipBatched(all[i].Queued)
		}
		for _, args := range all[i].Queued {
			p.recorder.Count(p.h.Table().Find(args))
		}
		p.request = all[i].Request
		p.reply(p.shared.Reply(i), err)
	}
	p.shared.Clear()
	p.flushStats()
	return proceed
}

// skipBatched advances past a request that has joined a batch. For an EXEC, it replies to MULTI and what was queued.
func (p *pipeline) skipBatched(queued [][][]byte) {
	if queued != nil {
		p.s.Out.SimpleString("OK")
		p.recorder.Count(p.h.Table().Find(p.batch[p.next]))
		p.next += 1 + len(queued)
	}
	for _, args := range queued {
		p.s.Out.SimpleString("QUEUED")
		p.recorder.Meter(p.h.Table().Find(args), args, 0)
	}
	p.next++
}
