package pipeline

import (
	"cmp"
	"math"
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// Admission control. Commands in the cluster have deadlines, and are hedged when they are late, so a queue there turns
// load into more load and then into errors. A node therefore limits what its clients have in flight. The rest waits
// here, before any deadline starts, and its connections are not read meanwhile.

// class is a kind of work with its own window, so that it does not wait behind the others.
type class uint8

const (
	small        class = iota // up to maxSmallCost
	bulk                      // longer pipelines, and reads of several slots
	transactions              // which may wait for locks
	keyless                   // commands that need a goroutine, such as INFO and SCAN
	remote                    // commands that wait for another region
	large                     // from largeBatch on, which are copied several times
	classes
)

const (
	maxSmallCost = 8
	// What a transaction and a keyless command cost besides their arguments.
	transactionCost, keylessCost = 8, 32
	// costBytes of arguments or replies cost as much as a small command.
	costBytes = segmentOutput / MaxSegment
	// The leases of the windows. Large values have no deadline while they make progress.
	lease, largeLease = 500 * time.Millisecond, 30 * time.Second
	// The latencies at which windows begin to shrink. Keyless and remote work is also slow without load.
	targetLatency, largeLatency = 50 * time.Millisecond, 150 * time.Millisecond
)

func newWindows(h *command.Handler) [classes]*throttle.Window {
	limit := func() int { return cmp.Or(h.Settings().MaxInFlight, math.MaxInt32) }
	return [classes]*throttle.Window{
		small:        throttle.NewWindow(limit, lease, targetLatency),
		bulk:         throttle.NewWindow(limit, lease, targetLatency),
		transactions: throttle.NewWindow(limit, lease, targetLatency),
		keyless:      throttle.NewWindow(limit, lease, 0),
		remote:       throttle.NewWindow(limit, lease, 0),
		large:        throttle.NewWindow(limit, largeLease, largeLatency),
	}
}

// costOf estimates the work of a command, in small commands. Most arguments come in pairs, such as a field and a value.
func costOf(args [][]byte) int { return max(1, len(args)/2) + command.SizeOf(args)/costBytes }

func costOfTransaction(commands [][][]byte) int {
	cost := transactionCost
	for _, args := range commands {
		cost += costOf(args)
	}
	return cost
}

func costOfBatched(kind transaction.Kind, commands [][][]byte) int {
	if kind == transaction.Plain {
		return costOfTransaction(commands) - transactionCost
	}
	return costOfTransaction(commands)
}

// addReplyCost charges for the replies of the collected commands. Their size is guessed from the latest of the class,
// which says something about new connections too.
func (p *pipeline) addReplyCost() {
	if each := p.owner.replyCost[p.admission.class].Load(); each > 0 {
		p.ticket.Add(p.used * int(each))
	}
}

func (p *pipeline) noteReplySize(bytes int) {
	if cost, each := &p.owner.replyCost[p.admission.class], int64(bytes/costBytes); cost.Load() != each {
		cost.Store(each)
	}
}

// unlimited reports whether commands on keys need no admission.
func (p *pipeline) unlimited() bool { return p.large == 0 && p.h.Cluster.Standalone() }

// admitSegment calls execute once there is room for the segment's keyed commands.
func (p *pipeline) admitSegment() flow {
	if p.used == 0 || p.unlimited() {
		return p.execute()
	}
	cost := 0
	for _, c := range p.commands[:p.used] {
		cost += costOf(c.Args)
	}
	switch {
	case p.h.Cluster.LeavesRegion(p.commands[:p.used]):
		return p.admit(remote, cost, (*pipeline).execute)
	case cost <= maxSmallCost:
		return p.admit(small, cost, (*pipeline).execute)
	}
	return p.admit(bulk, cost, (*pipeline).execute)
}

// Commands that wait for other clients are not limited, nor those that an operator needs in an overload.
const exempt = command.Blocking | command.PubSub | command.Admin | command.AllowBusy

// admitRequest calls dispatch once there is room for the command that ended the segment.
func (p *pipeline) admitRequest() flow {
	spec := p.request.Spec()
	switch polls := p.pollsStreams(); {
	case p.debugged || spec.WaitsLong || (spec.Flags&exempt != 0 && !polls):
		return p.dispatch()
	case !spec.NeedsTransaction() && spec.FullName() != "exec" && !polls:
		return p.admit(keyless, keylessCost, (*pipeline).dispatch)
	case p.unlimited():
		return p.dispatch()
	case spec.ReadsEachKey():
		return p.admit(bulk, costOf(p.request.Args), (*pipeline).dispatch)
	}
	cost := costOf(p.request.Args) + costOfTransaction(p.s.Transaction.Commands)
	if p.request.Quorum.Regions > 1 {
		return p.admit(remote, cost, (*pipeline).dispatch)
	}
	return p.admit(transactions, cost, (*pipeline).dispatch)
}

// admit runs a stage once its window has room. The stage is in flight until the next call of ticket.Leave.
func (p *pipeline) admit(c class, cost int, stage func(*pipeline) flow) flow {
	if p.large > 0 {
		c = large
	}
	p.admission = admission{c, cost, stage}
	stats := &p.h.Stats // p may belong to another goroutine after Enter
	switch admitted := p.owner.windows[c].Enter(&p.ticket, cost); {
	case !admitted:
		stats.Throttled.Add(1)
		stats.Throttles.Add(1)
	case p.segmentPaused():
		go p.readmit()
	default:
		return stage(p)
	}
	return suspended
}

// admission has the arguments of the latest admit.
type admission struct {
	class class
	cost  int
	stage func(*pipeline) flow
}

// admitted continues after a wait in admit.
func (p *pipeline) admitted() {
	p.h.Stats.Throttled.Add(-1)
	p.clock = p.h.Now() // as in Redis, time in a queue is not part of a command's duration
	switch {
	case p.segmentPaused():
		go p.readmit()
	case p.large > 0:
		go p.runAdmitted()
	default:
		p.runAdmitted()
	}
}

func (p *pipeline) runAdmitted() { p.resumeAfter(p.admission.stage(p)) }

// segmentPaused reports whether a CLIENT PAUSE that began after the segment was gathered holds any of its commands.
func (p *pipeline) segmentPaused() bool {
	mode := p.h.Clients.Paused()
	if mode == frontend.NotPaused {
		return false
	}
	if p.used == 0 {
		return p.heldBy(mode, p.request.Args)
	}
	return mode == frontend.PauseAll || len(p.messages.list) > 0 || p.segmentWrites()
}

// readmit repeats admit after the pause. If the connection ends first, the segment is dropped.
func (p *pipeline) readmit() {
	p.ticket.Leave()
	if err := p.awaitUnpause(); err != nil || p.s.Context().Err() != nil || p.s.Killed() {
		p.abort()
		p.remote = nil
		p.executed()
		return
	}
	p.resumeAfter(p.admit(p.admission.class, p.admission.cost, p.admission.stage))
}
