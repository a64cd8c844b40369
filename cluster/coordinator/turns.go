package coordinator

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/locks"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// A step works on keys that several nodes coordinate. It runs at one node, and has each of the others let it have its
// turn at their keys first: from then on their commands on these keys wait until the step is over. What a step has is
// an order, never the truth: a node that hears nothing of it for longer than a command may take goes on, and then the
// two are concurrent writes like any others.

// drains waits until the writes have run that were planned before a step had its turn.
type drains struct {
	waiting atomic.Int32
	// planned counts, for each slot, the writes that have been planned and have not run yet.
	planned [object.Slots]atomic.Int32

	mu  sync.Mutex // guards all
	all []*drain
}

type drain struct {
	keys []object.Key
	done func()
}

// await calls done when nothing is planned on some keys.
func (d *drains) await(keys []object.Key, done func()) {
	d.mu.Lock()
	d.waiting.Add(1)
	d.all = append(d.all, &drain{keys, done})
	d.mu.Unlock()
	d.look()
}

func (d *drains) look() {
	var over []func()
	d.mu.Lock()
	rest := d.all[:0]
	for _, w := range d.all {
		idle := true
		for _, key := range w.keys {
			idle = idle && d.planned[key.Slot()].Load() == 0
		}
		if idle {
			over = append(over, w.done)
		} else {
			rest = append(rest, w)
		}
	}
	clear(d.all[len(rest):])
	d.all = rest
	d.waiting.Add(-int32(len(over)))
	d.mu.Unlock()
	for _, done := range over {
		done()
	}
}

// plan notes that a write of some slot is about to run, or, by -1, that it has, or will not.
func (d *drains) plan(c *Command, by int32) {
	if c.Mode&Write != 0 {
		d.planned[c.Slot].Add(by)
	}
}

// over is called when plans have ended.
func (d *drains) over() {
	if d.waiting.Load() > 0 {
		d.look()
	}
}

// waitTurn has commands wait for the steps that are in line for their keys. It reports false when there are none, and
// then the commands have been noted as planned. A step joins the line before it looks at what is planned, so one of the
// two sees the other.
func (c *Coordinator) waitTurn(commands []*Command, done func()) bool {
	for _, command := range commands {
		c.drains.plan(command, 1)
	}
	if !c.turns.Busy() {
		return false
	}
	keys := func(yield func(object.Key) bool) {
		for _, command := range commands {
			for key := range command.Keys {
				if !yield(key) {
					return
				}
			}
		}
	}
	waits := c.turns.Pass(keys, func() {
		for _, command := range commands {
			c.drains.plan(command, 1)
		}
		callIfFinished(c.begin(commands, nil, true, done), done)
	})
	if waits {
		for _, command := range commands {
			c.drains.plan(command, -1)
		}
		c.drains.over()
	}
	return waits
}

// straying is how often a step has to come again that asks this node for keys of another coordinator, as this one sees
// it. Either the step's node or this one is about to find out which node that is.
const straying = 5

// TakeTurn has a step wait for its turn at keys that this node coordinates. come is called when it has come, and until
// EndTurn nobody else changes them here. It reports false when the step is to come again, for an older one is in line,
// or the keys have just come to this node.
func (c *Coordinator) TakeTurn(id locks.ID, keys []object.Key, come func()) bool {
	if mutant.SkipsTurns {
		come()
		return true
	}
	if slices.ContainsFunc(keys, func(key object.Key) bool {
		return c.takesOver(key.Slot()) ||
			id.Try < straying && !c.Leads(key.Slot())
	}) {
		return false
	}
	if queued := c.turns.Take(id, keys, false, func() { c.drains.await(keys, come) }); !queued {
		return false
	}
	time.AfterFunc(c.Settings().Timeout, func() { c.turns.End(id) })
	return true
}

// EndTurn ends the turn of a step, or its waiting.
func (c *Coordinator) EndTurn(id locks.ID) { c.turns.End(id) }

// PeerFound notes that a node has a connection.
func (c *Coordinator) PeerFound(id string) { c.lost.Store(id, time.Time{}) }

// PeerLost ends the turns of a node's steps, notes when it was lost, and brings what it may not have brought.
func (c *Coordinator) PeerLost(id string) {
	c.turns.EndOf(id)
	c.lost.Store(id, time.Now())
	c.replica.bringAll(id)
}

const (
	turnEnd  byte = iota // ends the turn of a step
	turnTake             // asks for one, at the keys that follow. The reply is a byte: 0 when the step is to come again
)

// TurnRequest is the payload of KindTurn: about a step of this node. Without keys its turn ends.
func TurnRequest(id locks.ID, keys []object.Key) []byte {
	b := binary.AppendUvarint(binary.BigEndian.AppendUint64([]byte{turnEnd}, id.Began), uint64(id.Try))
	if len(keys) > 0 {
		b[0] = turnTake
	}
	for _, key := range keys {
		b = wire.AppendKey(b, key)
	}
	return b
}

// serveTurn answers KindTurn.
func (c *Coordinator) serveTurn(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	what, id := r.Byte(), locks.ID{Began: r.Uint64(), Try: uint32(r.Uvarint()), Node: request.From}
	var keys []object.Key
	for r.Len() > 0 {
		keys = append(keys, r.Key())
	}
	switch {
	case r.Failed() || what > turnTake || (what == turnTake) != (len(keys) > 0):
		return ErrMalformed
	case what == turnEnd:
		c.EndTurn(id)
		request.Respond(StatusOK)
	default:
		queued := c.TakeTurn(id, keys, func() { request.Respond(StatusOK, []byte{1}) })
		if !queued {
			request.Respond(StatusOK, []byte{0})
		}
	}
	return nil
}
