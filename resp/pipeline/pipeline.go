package pipeline

import (
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/throttle"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// flow is the result of a stage that may have to wait. It says who continues the batch.
type flow bool

const (
	// proceed: the stage is done, and its caller continues. A function that takes a callback, such as Cluster.Execute,
	// signals this by returning true, and does not call back.
	proceed flow = true
	// suspended: a callback or another goroutine owns the pipeline, and calls resume when the stage is done. The caller
	// must not touch the pipeline again.
	suspended flow = false
)

// pipeline runs one batch, a segment at a time: see the package comment. One goroutine owns it at a time. Pipelines are
// pooled, so that serving allocates little.
type pipeline struct {
	owner  *Handler
	h      *command.Handler
	s      *frontend.Session
	batch  [][][]byte
	done   func()
	next   int   // index of the next command to gather
	copied int   // size of batch if copyBatch has copied it
	large  int64 // size of the batch if it reaches largeBatch; otherwise 0

	inPlace  inPlace
	commands []*cluster.Command // every command allocated so far, for reuse
	used     int                // how many belong to the current segment
	touched  int                // how many the batch has used
	items    []item             // the segment's replies in order, from its first keyed command or message on
	sent     int                // how many items have been written to the session
	buffered []byte             // local replies that wait for earlier keyed ones
	waited   bool               // the current segment has waited for eviction

	ticket    throttle.Ticket // for what is in flight
	admission admission

	remote     []transaction.Remote // the segment's commands that are transactions in another region
	watching   *cluster.Command     // the last of them, if MONITOR waits for its outcome: see gatherRemote
	messages   messages
	subscribed bool // other nodes may not know of its latest subscriptions

	request    command.Request // the current command, unless it is a plain keyed one
	queued     [][][]byte      // its commands, if it is an EXEC
	ended      bool            // request ends the segment and has not started yet
	tried      bool            // its Quick has been called
	debugged   bool            // it is for the script debugger
	muted      bool            // CLIENT REPLY suppresses the current reply
	replyStart int             // offset of the running transaction's reply in the output
	unbatched  int             // upcoming transactions that must not be batched
	unmixed    int             // no mixed batch begins before this index
	batching   bool            // see manyPipelines

	clock    time.Time // when recorder was last flushed
	recorder command.Recorder
	scratch  command.Scratch
	single   *transaction.Single // for reuse
	multi    *transaction.Exec   // for reuse
	shared   transaction.Batch

	// Method values, allocated once.
	onExecuted, onTransacted func()
	onBatchRan               func(error)
}

func newPipeline(owner *Handler) *pipeline {
	p := &pipeline{owner: owner, h: owner.Handler}
	p.onExecuted, p.onTransacted, p.ticket.Admitted = p.executed, p.transacted, p.admitted
	p.onBatchRan = func(err error) { p.resumeAfter(p.batchRan(err)) }
	return p
}

func (p *pipeline) begin(s *frontend.Session, batch [][][]byte, done func()) {
	p.s, p.batch, p.done, p.copied = s, batch, done, 0
	p.next, p.large, p.unbatched, p.unmixed, p.touched = 0, 0, 0, 0, 0
	p.recorder.Begin(p.h, s)
	p.clock = p.h.Now()
}

// run runs segments until the batch is done (proceed) or has to wait (suspended).
func (p *pipeline) run() flow {
	for {
		p.ticket.Leave()
		if next := p.awaitSubscriptions(); next == suspended {
			return suspended
		}
		if unread := p.s.Unread(); unread > largeOutput {
			if p.s.OutputExceeded() {
				return proceed
			}
			p.owner.unread.Add(unread)
			go p.waitReader(unread)
			return suspended
		}
		switch {
		case p.next >= len(p.batch) || p.s.Close:
			return proceed
		case p.paused():
			go p.waitPause()
			return suspended
		case p.mustAwaitEviction():
			go p.waitEviction()
			return suspended
		}
		p.waited = false
		p.gather()
		next := p.admitSegment()
		if next == suspended {
			return suspended
		}
	}
}

// execute submits the segment's keyed commands to the cluster, and then finishes the segment.
func (p *pipeline) execute() flow {
	next := proceed
	if p.used == 0 {
		next = p.awaitFlush()
	} else if fenced := p.fenceSegment(); !fenced {
		p.addReplyCost()
		next = flow(p.h.Cluster.Execute(p.commands[:p.used], p.onExecuted))
	}
	if next == suspended {
		return suspended
	}
	return p.finishSegment()
}

// executed continues when the cluster has run the segment.
func (p *pipeline) executed() { p.resumeAfter(p.finishSegment()) }

// finishSegment sends the messages and replies of the segment, and runs the command that ended it.
func (p *pipeline) finishSegment() flow {
	p.checkFlush()
	p.finishRemote()
	p.recorder.ExecsRan()
	if next := p.publish(); next == suspended {
		return suspended
	}
	next := p.sendReplies()
	if next == suspended || !p.ended {
		return next
	}
	p.ended = false
	return p.admitRequest()
}

// dispatch runs the command that ended the segment.
func (p *pipeline) dispatch() flow {
	if fenced := p.fenceRequest(); fenced {
		return proceed
	}
	if p.debugged {
		go p.debug()
		return suspended
	}
	if p.request.Spec().Flags&command.Blocking != 0 {
		if home, _ := transaction.HomeOf(&p.request); home != "" {
			go p.blockAtHome(home)
			return suspended
		}
	}
	if p.request.ForwardsTransaction() && !p.request.Spec().ReadsEachKey() {
		if commands := transaction.Forwardable(&p.request); commands != nil {
			go p.forward(commands)
			return suspended
		}
	}
	return p.dispatchLocal()
}

// dispatchLocal chooses how the command that ended the segment runs on this node.
func (p *pipeline) dispatchLocal() flow {
	switch spec := p.request.Spec(); {
	case spec.Block != nil:
		return p.block()
	case spec.ReadsEachKey() && p.h.Cluster.IsSerial(p.request.Quorum, p.request.Args[1:]):
		return p.transact()
	case spec.ReadsEachKey() && p.h.Cluster.Standalone():
		return p.readSnapshot()
	case spec.ReadsEachKey():
		return p.readValidated()
	case spec.NeedsTransaction(), p.pollsStreams(), spec.FullName() == "exec" && transaction.MayStartExec(p.h, p.s):
		return p.runBatch()
	}
	replied := p.quick()
	if replied {
		p.flushStats()
		return proceed
	}
	go p.wait()
	return suspended
}

// quick calls the current command's Quick, at most once, and reports whether it replied. All earlier commands must have
// completed.
func (p *pipeline) quick() bool {
	spec := p.request.Spec()
	if spec.Quick == nil || p.tried {
		return false
	}
	p.tried = true
	replyStart := len(p.s.Out.Buf)
	replied := spec.Quick(&p.request)
	if replied {
		p.replied(spec, replyStart)
		p.subscribed = p.subscribed || spec.Pushes
	}
	return replied
}

// wait runs the current command's MayWait, and resumes.
func (p *pipeline) wait() {
	mem.GrowStack()
	p.request.Ctx = p.s.Context()
	transaction.KeepQueued(p.s)
	if p.queued != nil {
		p.queued = p.s.Transaction.Commands // the copies, in which EXEC restores canonical names
	}
	copied := 0
	if spec := p.request.Spec(); spec.Flags&command.Blocking != 0 || spec.WaitsLong {
		p.copyBatch()
		copied = p.copied
	}
	replyStart := len(p.s.Out.Buf)
	waited := p.request.RunMayWait(copied)
	if waited {
		replyStart = 0      // the earlier output was sent
		p.clock = p.h.Now() // time spent blocked is not part of the command's duration
	}
	p.finished(replyStart)
	p.resume()
}

// debug passes the current command to the script debugger, and resumes.
func (p *pipeline) debug() {
	p.request.Ctx = p.s.Context()
	replyStart := len(p.s.Out.Buf)
	eval.Debug(&p.request)
	p.finished(replyStart)
	p.resume()
}

// resumeAfter resumes after a stage that ran in a callback, unless that stage suspended the pipeline again.
func (p *pipeline) resumeAfter(stage flow) {
	if stage == proceed {
		p.resume()
	}
}

// resume runs the remainder of a suspended batch. A large batch gets a goroutine.
func (p *pipeline) resume() {
	if p.large > 0 {
		go p.runRest()
		return
	}
	p.runRest()
}

func (p *pipeline) runRest() {
	next := p.run()
	if next == proceed {
		done := p.done
		p.release()
		done()
	}
}

// copyBatch copies the batch from the current command on, once, so that the connection can release its read buffer.
func (p *pipeline) copyBatch() {
	// Drop the reusable buffers: they can be large, and thousands of clients may be blocked.
	p.commands, p.items, p.buffered, p.scratch = nil, nil, nil, command.Scratch{}
	p.shared = transaction.Batch{}
	p.setBatching(false)
	p.recorder.Shrink()
	if p.copied > 0 {
		return
	}
	from := p.next - 1
	size := 0
	for _, args := range p.batch[from:] {
		size += command.SizeOf(args)
	}
	memory := make([]byte, 0, size)
	batch := make([][][]byte, len(p.batch))
	for i, args := range p.batch[from:] {
		copied := make([][]byte, len(args))
		for j, arg := range args {
			at := len(memory)
			memory = append(memory, arg...)
			copied[j] = memory[at:len(memory):len(memory)]
		}
		batch[from+i] = copied
	}
	p.batch, p.copied = batch, size
	p.request.Args = batch[from][len(batch[from])-len(p.request.Args):] // skip a prefix such as QUORUM
}

const (
	// keepCommands and keepReply limit what a pooled pipeline retains: commands, and bytes per reply.
	keepCommands = 1024
	keepReply    = 4 << 10
)

// release returns the pipeline to the pool.
func (p *pipeline) release() {
	transaction.KeepQueued(p.s)
	p.scratch.Clear()
	p.setBatching(false)
	p.recorder.End()
	if len(p.commands) > keepCommands {
		p.commands = p.commands[:keepCommands:keepCommands]
		p.items = nil
	}
	for _, c := range p.commands[:min(p.touched, len(p.commands))] {
		c.Args, c.Known, c.Err = nil, nil, nil
		if cap(c.Reply) > keepReply {
			mem.Free(c.Reply)
			c.Reply = nil
		}
	}
	if cap(p.buffered) > keepReply {
		p.buffered = nil
	}
	p.s, p.batch, p.done, p.request, p.queued = nil, nil, nil, command.Request{}, nil
	p.owner.pipelines.Put(p)
}
