package pipeline

import (
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// flow is the result of a stage that may have to wait. It says who continues the batch.
type flow bool

const (
	// proceed: the stage is done, and its caller continues. A function that takes a callback, as Cluster.Execute does,
	// says so by returning true, and does not call back.
	proceed flow = true
	// suspended: a callback or another goroutine has the pipeline, and calls resume when the stage is done. The caller
	// must not touch the pipeline again.
	suspended flow = false
)

// pipeline runs one batch, a segment at a time: see the package comment. It is used by one goroutine at a time and then
// again for another batch, so that serving allocates little.
type pipeline struct {
	owner   *Handler
	h       *command.Handler
	s       *frontend.Session
	batch   [][][]byte
	done    func()
	settled int   // commands of batch before the present segment
	next    int   // the first command of batch that was not gathered
	copied  int   // bytes of batch when it is a copy
	large   int64 // bytes of a large batch, which runs on goroutines of its own; 0 for others

	commands []*cluster.Command // all that were ever made, for reuse
	used     int                // those of the present segment
	items    []item             // replies of the present segment, in order, from the first keyed command on
	sent     int                // those of items that are in the session's output, or sent
	aside    []byte             // replies of local commands that wait for those before them
	waited   bool               // the present segment has waited for room
	taken    int64              // of the budget, for the present segment

	request  command.Request // the present command, unless it goes to the cluster as it is
	ended    bool            // request ends the segment, and has yet to start
	tried    bool            // its Quick has been called
	debugged bool            // it is for the script debugger
	muted    bool            // the reply of the present command is not wanted
	mark     int             // where the reply of a transaction that has started begins
	singly   int             // scripts to come that run by themselves

	clock    time.Time // when recorder was last flushed
	recorder command.Recorder
	scratch  command.Scratch
	single   *transaction.Single // for reuse

	onExecuted, onTransacted func() // executed and transacted, made once
}

func newPipeline(owner *Handler) *pipeline {
	p := &pipeline{owner: owner, h: owner.Handler}
	p.onExecuted, p.onTransacted = p.executed, p.transacted
	return p
}

func (p *pipeline) begin(s *frontend.Session, batch [][][]byte, done func()) {
	p.s, p.batch, p.done = s, batch, done
	p.settled, p.next, p.large, p.singly = 0, 0, 0, 0
	p.recorder.Begin(p.h, s)
	p.clock = p.h.Now()
}

// run runs segment after segment. proceed says that the batch is done.
func (p *pipeline) run() flow {
	for {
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
		case p.crowded():
			go p.waitRoom()
			return suspended
		}
		p.waited = false
		p.gather()
		next := p.execute()
		if next == proceed {
			next = p.finishSegment()
		}
		if next == suspended {
			return suspended
		}
	}
}

// execute has the cluster run the keyed commands of the segment.
func (p *pipeline) execute() flow {
	if p.used == 0 {
		return proceed
	}
	if p.large > 0 {
		p.taken = p.owner.budget.take(p.large)
	}
	return flow(p.h.Cluster.Execute(p.commands[:p.used], p.onExecuted))
}

// executed continues when the cluster has run the segment.
func (p *pipeline) executed() { p.resumeAfter(p.finishSegment()) }

// finishSegment sends the replies of the segment, and runs the command that ended it.
func (p *pipeline) finishSegment() flow {
	next := p.settle()
	if next == suspended || !p.ended {
		return next
	}
	p.ended = false
	return p.dispatch()
}

// dispatch runs the command that ended the segment.
func (p *pipeline) dispatch() flow {
	if p.debugged {
		go p.debug()
		return suspended
	}
	if p.h.ForwardsTransactions(p.s) && !p.request.Spec().ReadsEachKey() {
		if commands := transaction.Forwardable(&p.request); commands != nil {
			go p.forward(commands)
			return suspended
		}
	}
	return p.dispatchHere()
}

// dispatchHere is dispatch for a command that is not forwarded.
func (p *pipeline) dispatchHere() flow {
	switch spec := p.request.Spec(); {
	case spec.Block != nil:
		return p.block()
	case spec.ReadsEachKey() && p.h.Cluster.Sole():
		return p.readSnapshot()
	case spec.ReadsEachKey():
		return p.readOptimistically()
	case spec.Steps:
		return p.runScripts()
	case spec.NeedsTransaction():
		return p.transact()
	case spec.FullName() == "exec" && transaction.MayStartExec(p.h, p.s):
		return p.exec()
	}
	answered := p.quick()
	if answered {
		p.count()
		return proceed
	}
	go p.wait()
	return suspended
}

// quick runs the present command's Quick, once, and reports whether that has replied. All commands before it have run.
func (p *pipeline) quick() bool {
	spec := p.request.Spec()
	if spec.Quick == nil || p.tried {
		return false
	}
	p.tried = true
	mark := len(p.s.Out.Buf)
	answered := spec.Quick(&p.request)
	if answered {
		p.replied(spec, mark)
	}
	return answered
}

// wait runs the present command's MayWait, and resumes.
func (p *pipeline) wait() {
	p.request.Ctx = p.s.Context()
	transaction.KeepQueued(p.s)
	copied := 0
	if spec := p.request.Spec(); spec.Flags&command.Blocking != 0 || spec.Waits {
		p.countBefore() // own forgets the commands before this one
		p.own()
		copied = p.copied
	}
	mark := len(p.s.Out.Buf)
	waited := p.request.RunMayWait(copied)
	if waited {
		mark = 0            // what stood before was sent
		p.clock = p.h.Now() // the time that a client has waited is not what the command took
	}
	p.finished(mark)
	p.resume()
}

// debug gives the present command to the script debugger, and resumes.
func (p *pipeline) debug() {
	p.request.Ctx = p.s.Context()
	mark := len(p.s.Out.Buf)
	eval.Debug(&p.request)
	p.finished(mark)
	p.resume()
}

// resumeAfter follows a stage that a callback has run: it resumes unless that is suspended in turn.
func (p *pipeline) resumeAfter(stage flow) {
	if stage == proceed {
		p.resume()
	}
}

// resume runs the rest of a suspended batch. A large one may wait for others, and the caller must not.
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

// own copies what is left of the batch, from the present command on: its memory is to be given back.
func (p *pipeline) own() {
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
	p.request.Args = batch[from][len(batch[from])-len(p.request.Args):] // without a prefix
	// What is kept for reuse can be large, and thousands may wait.
	p.commands, p.items, p.aside, p.scratch = nil, nil, nil, command.Scratch{}
	p.recorder.Shrink()
}

const (
	// keepCommands and keepReply bound what an idle pipeline holds on to: commands, and bytes of one reply.
	keepCommands = 1024
	keepReply    = 4 << 10
)

// release gives the pipeline back for another batch.
func (p *pipeline) release() {
	transaction.KeepQueued(p.s)
	p.scratch.Clear()
	p.recorder.End()
	if len(p.commands) > keepCommands {
		p.commands = p.commands[:keepCommands:keepCommands]
		p.items = nil
	}
	for _, c := range p.commands {
		c.Args, c.Known, c.Err = nil, nil, nil
		if cap(c.Reply) > keepReply {
			frontend.Free(c.Reply)
			c.Reply = nil
		}
	}
	if cap(p.aside) > keepReply {
		p.aside = nil
	}
	p.s, p.batch, p.done, p.request = nil, nil, nil, command.Request{}
	p.owner.pipelines.Put(p)
}
