package coordinator

import (
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// claim is a batch with commands that another coordinator was asked to run before. The stores of their keys are asked
// for them first. Where one holds the effect this store gets it, and the command has the reply that was noted. All
// others run.
type claim struct {
	c        *Coordinator
	settings Settings
	commands []*Command
	done     func()
	until    time.Time // no longer than that are stores asked again
	decides  func()    // settle, or what else follows when the stores have answered

	mu      sync.Mutex // guards the rest
	items   []claimed
	waiting int // for so many stores
	decided bool
}

// claimed is one of the commands.
type claimed struct {
	engine.Task
	c       *Coordinator
	command *Command
	answer  dedup.Answer // of this store
	reply   []byte
	held    []ring.NodeID // stores that hold the effect
	free    []ring.NodeID // stores that do not
	later   bool          // some store knows of a later attempt
	unsure  bool          // some store holds the effect and may take it back
	undone  bool          // some store has taken it back
	unheard int           // stores that may hold the effect, and have not answered
	owed    int           // those of them that were asked
}

// Run asks this store.
func (i *claimed) Run(access *engine.Access) {
	i.answer, i.reply = i.c.replica.promise(i.Keys, i.command.Mark, access.Now())
}

// adopted notes that this store holds the effect, so that it says so when it is asked again.
type adopted struct{ *claimed }

// Run notes it.
func (a adopted) Run(access *engine.Access) {
	a.c.replica.once.Note(a.command.Mark, a.reply, access.Now())
}

// Keys are the command's keys.
func (i *claimed) Keys(yield func(object.Key) bool) { i.command.Keys(yield) }

func (c *Coordinator) claim(commands []*Command, done func()) {
	c.claimUntil(commands, done, time.Now().Add(c.Settings().Timeout))
}

// claimUntil is claim, and asks again no later than at a time. Each time is a claim of its own: answers to an earlier
// one may still come.
func (c *Coordinator) claimUntil(commands []*Command, done func(), until time.Time) {
	l := &claim{c: c, settings: c.Settings(), commands: commands, done: done, until: until}
	l.decides = l.settle
	l.ask()
}

// Abandon has the stores of a command promise to take no attempt at it any more: its client is about to get the reply
// of one, and a later one is at a node that stands still. When that goes on it must not run the command behind what the
// client does next. done is called once, from another goroutine, when the stores have answered.
func (c *Coordinator) Abandon(command *Command, done func()) {
	command.Mark = command.Mark.Last()
	l := &claim{c: c, settings: c.Settings(), commands: []*Command{command}, decides: done, done: done}
	c.running.goOn(l.commands, done, l.ask)
}

// ask asks all stores of the keys that can be reached, this one first. Those that are silent are not waited for.
func (l *claim) ask() {
	for _, command := range l.commands {
		if command.again() {
			l.items = append(l.items, claimed{command: command, c: l.c})
		}
	}
	l.c.Stats.Claims.Add(uint64(len(l.items)))
	tasks := make([]*engine.Task, len(l.items))
	for i := range l.items {
		item := &l.items[i]
		item.Slot, item.Body, item.Behind = item.command.Slot, item, true
		tasks[i] = &item.Task
	}
	callIfFinished(l.c.Store.Do(tasks, l.askOthers), l.askOthers)
}

func (l *claim) askOthers() {
	table := l.c.Ring()
	asked := map[ring.NodeID][]int{}
	for i := range l.items {
		l.items[i].unheard, l.items[i].owed = 0, 0
		for id, marks := range l.voters(table, l.items[i].command) {
			if marks {
				asked[id] = append(asked[id], i)
				l.items[i].owed++
			}
			if marks || !l.c.isGone(id) {
				l.items[i].unheard++
			}
		}
	}
	var patience time.Duration
	l.mu.Lock()
	l.waiting = 1
	for id := range asked {
		if _, silence := l.c.Peers.Reach(string(id)); silence == 0 {
			l.waiting++
			patience = max(patience, l.settings.Patience(l.c.Peers.Late(string(id))))
		}
	}
	l.mu.Unlock()
	for id, items := range asked {
		_, silence := l.c.Peers.Reach(string(id))
		var m message
		for _, i := range items {
			command := l.items[i].command
			m.b = appendMark(wire.AppendKey(m.b, command.Key(command.FirstKey)), command.Mark)
		}
		l.c.Peers.CallParts(string(id), KindClaim, table.Version(), m.parts(nil), l.settings.Timeout,
			func(reply transport.Reply) {
				l.answered(id, items, reply, silence == 0)
			})
	}
	if patience > 0 {
		time.AfterFunc(max(claimPatience*patience, l.settings.HedgeDelay), l.decide)
	}
	l.one()
}

// mostUnheard is how many stores may be left out: the earlier coordinator, most often. Two could have acknowledged the
// command between them, where fallbacks count.
const mostUnheard = 1

// voters are the other stores that may hold the effect of a command, and whether they can be asked for it.
func (l *claim) voters(table *ring.Table, command *Command) iter.Seq2[ring.NodeID, bool] {
	return func(yield func(ring.NodeID, bool) bool) {
		c := l.c
		stores := slices.Concat(table.Primaries(command.Slot), table.Next(command.Slot))
		slices.Sort(stores)
		for _, id := range slices.Compact(stores) {
			if id != c.Self && !yield(id, c.Peers.SpeaksV20(string(id))) {
				return
			}
		}
		if mutant.ClaimsPrimariesOnly {
			return
		}
		for _, id := range l.fallbacks(table, command) {
			if id != c.Self && !slices.Contains(stores, id) && !yield(id, c.Peers.SpeaksV20(string(id))) {
				return
			}
		}
	}
}

// fallbacks are the nodes that may have stood in for primaries at a command.
func (l *claim) fallbacks(table *ring.Table, command *Command) []ring.NodeID {
	if command.Quorum.Or(l.settings.Quorum).Strict == quorum.Strict {
		return nil
	}
	return table.Fallbacks(command.Slot)
}

// isGone reports whether a node was lost so long ago that it has no part in any command under way.
func (c *Coordinator) isGone(id ring.NodeID) bool {
	if up, _ := c.Peers.Reach(string(id)); up {
		return false
	}
	lost := c.replica.unsure.begun
	if at, ok := c.lost.Load(string(id)); ok {
		lost = at.(time.Time)
	}
	return !lost.IsZero() && time.Since(lost) >= rememberEffects // a connection ends before PeerLost is called
}

// claimPatience is how many times longer than for a read stores are waited for: a store that is passed over may hold
// the effect.
const claimPatience = 5

// answered takes what a store says of some items.
func (l *claim) answered(id ring.NodeID, items []int, reply transport.Reply, waited bool) {
	l.mu.Lock()
	r := wire.NewReader(reply.Payload)
	for _, i := range items {
		if reply.Err != nil || reply.Status != StatusOK || l.decided {
			break
		}
		item := &l.items[i]
		item.unheard--
		item.owed--
		switch answer := dedup.Answer(r.Byte()); {
		case r.Failed():
		case answer == dedup.Held:
			item.held = append(item.held, id)
			if known := r.Bytes(); len(known) > 0 && item.reply == nil {
				item.reply = slices.Clone(known)
			}
		case answer == dedup.Later:
			item.later = true
		case answer == dedup.Unsure:
			item.unsure = true
		default:
			item.free, item.undone = append(item.free, id), item.undone || answer == dedup.Undone
		}
	}
	l.mu.Unlock()
	if waited {
		l.one()
	}
}

// one counts a store that has answered.
func (l *claim) one() {
	l.mu.Lock()
	l.waiting--
	last := l.waiting == 0
	l.mu.Unlock()
	if last {
		l.decide()
	}
}

// decide adopts what is there, and runs the rest.
func (l *claim) decide() {
	l.mu.Lock()
	before := l.decided
	l.decided = true
	l.mu.Unlock()
	if !before {
		l.c.running.goOn(l.commands, l.done, l.decides)
	}
}

func (l *claim) settle() {
	run := make([]*Command, 0, len(l.commands))
	table := l.c.Ring()
	late := map[object.Slot]bool{} // of which a command goes to another node, and all behind it
	i := 0
	for _, command := range l.commands {
		if !command.again() {
			command.Err = nil
			if late[command.Slot] {
				command.Err = ErrLate
				continue
			}
			run = append(run, command)
			continue
		}
		item := &l.items[i]
		i++
		if item.answer == dedup.Held && l.c.replica.mayTakeBack(command.Key(command.FirstKey), command.Mark) {
			item.answer = dedup.Unsure
		}
		item.unsure = item.unsure || item.answer == dedup.Unsure
		item.undone = item.undone || item.answer == dedup.Undone
		err := error(nil)
		switch {
		case item.unsure && len(item.held) == 0:
			err = errAgain
		case item.answer == dedup.Held || len(item.held) > 0:
			command.happened = true
			err = l.adopt(item)
		case command.happened:
			err = errAgain // this store may have some of the effect
		case item.later || item.answer == dedup.Later || late[command.Slot]:
			err, late[command.Slot] = ErrLate, true
		case item.unheard > mostUnheard && len(l.fallbacks(table, command)) > 0 && !mutant.ClaimsWithoutAnswers:
			err = errAgain
		case item.undone && item.unheard > 0:
			err = errAgain // the store that is left out may hold what the other has taken back
		case item.owed > 0 && len(item.free) < l.consulted(table, command):
			err = errAgain // the command could ask too few others what they hold
		default:
			command.promised = item.free
			run = append(run, command)
		}
		if errors.Is(err, errAgain) && time.Now().Before(l.until) {
			time.Sleep(l.settings.HedgeDelay / 2)
			l.c.claimUntil(l.commands, l.done, l.until) // adopting twice does no harm
			return
		}
		command.Err = err
		if errors.Is(err, errAgain) {
			l.c.Stats.NoQuorum.Add(1)
			command.Err = ErrNoQuorum
		}
	}
	finished := true
	if len(run) > 0 {
		finished = l.c.execute(run, l.done)
	}
	callIfFinished(finished, l.done)
}

// consulted is how many other stores a command asks before it runs. A further attempt asks those alone that have
// promised to refuse the earlier ones.
func (l *claim) consulted(table *ring.Table, command *Command) int {
	primaries := table.Primaries(command.Slot)
	choice := command.Quorum.Or(l.settings.Quorum).Within(len(primaries))
	if ruleFor(command.Mode, choice, len(l.fallbacks(table, command)), true) < readAwaited {
		return 0
	}
	need := int(choice.R)
	if slices.Contains(primaries, l.c.Self) {
		need--
	}
	return need
}
