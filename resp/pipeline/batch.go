package pipeline

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// A transaction takes along requests that follow it: see transaction.Batch. The pipeline advances past them after
// they have run, so any that do not are gathered later as usual.

// runBatch runs the transaction that ended the segment, together with those that may join it.
func (p *pipeline) runBatch() flow {
	if p.unbatched > 0 {
		p.unbatched--
	} else if p.mayJoin() {
		p.gatherBatch()
	}
	if len(p.shared.Requests) > 1 {
		return p.startBatch()
	}
	p.shared.Clear()
	switch {
	case p.s.Multi:
		return p.exec()
	case p.request.Spec().NeedsTransaction():
		return p.transact()
	}
	go p.wait()
	return suspended
}

func (p *pipeline) startBatch() flow {
	over, err := p.shared.Start(p.onBatchRan)
	if !over {
		return suspended
	}
	return p.batchRan(err)
}

// gatherBatch fills the batch while admission control has room, since wide transactions conflict more. It looks ahead,
// and keeps requests only once they are worthwhile.
func (p *pipeline) gatherBatch() {
	r, rest := transaction.Batched{Request: p.request}, p.batch[p.next:]
	if r.Kind = transaction.KindOf(r.Spec(), r.Args); p.s.Multi {
		r.Queued = p.s.Transaction.Commands
		r.Kind = transaction.KindOfExec(p.h, p.s, r.Queued)
	}
	if len(rest) >= longPipeline && r.Kind != transaction.SplitRead && !p.unlimited() {
		p.setBatching(true)
	}
	mixes := p.mayMix()
	if r.Kind == transaction.Unbatched || r.Kind == transaction.Plain || !p.shared.Add(&r, &p.scratch.Names, mixes) {
		return
	}
	p.shared.Keep()
	for cost := 0; p.mayJoin(); {
		sent := p.nextBatched(rest, &r)
		if sent == nil || !p.shared.Add(&r, &p.scratch.Names, mixes) {
			break
		}
		rest, cost = rest[len(sent):], cost+costOfBatched(r.Kind, sent)
		if !p.shared.Worthwhile() {
			continue
		}
		if room := p.ticket.Grow(cost); !room {
			break
		}
		p.shared.Keep()
		cost = 0
	}
	tried := p.shared.Mixed()
	if p.shared.Trim(); tried && !p.shared.Mixed() {
		p.unmixed = len(p.batch) - len(rest) // a later start would find even less
	}
}

// If over manyPipelines have a transaction and longPipeline more commands, they already keep the cluster busy. Wider
// transactions would only add conflicts.
const manyPipelines, longPipeline = 6, 16

// setBatching counts the pipeline as one of those, or not.
func (p *pipeline) setBatching(batching bool) {
	if batching && !p.batching {
		p.owner.batching.Add(1)
	} else if p.batching && !batching {
		p.owner.batching.Add(-1)
	}
	p.batching = batching
}

// mayMix reports whether a batch may have several kinds of requests.
func (p *pipeline) mayMix() bool {
	h := p.h
	busy := p.owner.batching.Load() > manyPipelines || p.segmentLimit() <= throttledSegment || h.Evicting()
	// In these cases a plain command could behave differently in a transaction. MONITOR would show the scripts first.
	differs := p.s.Replay || h.MemoryFull() || h.Cluster.Regions().Routes() || h.Cluster.Monitor().Wanted()
	return p.next > p.unmixed && !busy && !differs
}

// pollsStreams reports whether the request is a read of streams that may begin a batch.
func (p *pipeline) pollsStreams() bool {
	return p.next < len(p.batch) && transaction.PollsStreams(p.request.Spec(), p.request.Args) &&
		!p.h.Cluster.Regions().Routes()
}

// nextBatched sets r to the leading request of some commands, and returns it as it was sent: one command, or all from
// MULTI to EXEC. It returns nil if that cannot be batched.
func (p *pipeline) nextBatched(rest [][][]byte, r *transaction.Batched) (sent [][][]byte) {
	if len(rest) == 0 {
		return nil
	}
	spec, last := p.h.Table().Find(rest[0]), 0
	r.Kind, r.Queued = transaction.KindOf(spec, rest[0]), nil
	if spec != nil && spec.FullName() == "multi" {
		isExec := func(args [][]byte) bool { return command.EqualFold(args[0], "exec") }
		if last = slices.IndexFunc(rest[:min(len(rest), transaction.MaxBatched+2)], isExec); last > 0 {
			spec, r.Queued = p.h.Table().Find(rest[last]), rest[1:last]
			r.Kind = transaction.KindOfExec(p.h, p.s, r.Queued)
		}
	}
	if r.Kind == transaction.Unbatched || !p.accepts(rest[:last+1]) {
		return nil
	}
	r.Request = p.h.NewRequest(p.s, spec, rest[last], p.s.Quorum)
	return rest[:last+1]
}

// batchRan replies to requests that shared a transaction. If it failed without effect, or few have fitted, the others
// run in smaller parts: first unmixed, and then one by one.
func (p *pipeline) batchRan(err error) flow {
	all, ran, mixed := p.shared.Requests, p.shared.Ran(), p.shared.Mixed()
	if mixed && (err != nil || ran <= len(all)/4) {
		p.unmixed = p.next + commandsOf(all[1:])
	}
	inDoubt := errors.Is(err, cluster.ErrNoQuorum) || errors.Is(err, cluster.ErrIndeterminate)
	switch splits := all[0].Kind == transaction.SplitRead; {
	case inDoubt && !splits:
		ran = len(all)
	case err != nil && mixed:
		p.shared.Clear()
		return p.dispatchLocal()
	case err != nil && splits:
		p.shared.Clear()
		return p.readOptimistically()
	case err != nil:
		p.unbatched = len(all)
		p.shared.Clear()
		return p.runBatch()
	case ran == 1 && !mixed && !splits:
		p.unbatched = len(all) - 1
	}
	if p.s.Multi {
		command.EndMulti(p.s)
	}
	for i := range ran {
		if i > 0 {
			p.skipBatched(all[i].Queued)
		}
		p.request, p.queued = all[i].Request, all[i].Queued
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
		p.recorder.Count(p.h.Table().Find(p.batch[p.next]), p.batch[p.next])
		p.next += 1 + len(queued)
	}
	for _, args := range queued {
		p.s.Out.SimpleString("QUEUED")
		p.recorder.MeterRequest(p.h.Table().Find(args), args)
	}
	p.next++
}

// commandsOf returns how many commands the client has sent for some requests.
func commandsOf(requests []transaction.Batched) (n int) {
	for i := range requests {
		if n++; requests[i].Queued != nil {
			n += 1 + len(requests[i].Queued)
		}
	}
	return n
}
