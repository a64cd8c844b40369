package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// standaloneOp is one command of a standaloneBatch.
type standaloneOp struct {
	c       *Coordinator
	command *Command
	replied int                // the length of command.Reply before the run
	events  *pubsub.EventEntry // the command's keyspace events; nil for none
	engine.Task
}

// Run runs the command. The store may stop a run and repeat it, which discards the earlier reply and events.
func (o *standaloneOp) Run(access *engine.Access) {
	c, command := o.c, o.command
	command.Reply = command.Reply[:o.replied]
	if access.InBackground() && command.Mode&Paged != 0 {
		runPaged(c.Runner, access, command, nil)
		return
	}
	c.Runner.Run(access, command)
	if o.events != nil {
		c.Events.Settle(o.events, false)
		o.events = nil
	}
	if len(command.Events) > 0 && c.Events != nil && access.Refused() == nil {
		o.events = c.Events.Add(o.Slot, command.Events)
	}
}

// Keys yields the command's keys, or those that a transaction knows in advance.
func (o *standaloneOp) Keys(yield func(object.Key) bool) {
	if o.command.Args == nil {
		slices.Values(o.command.Known)(yield)
	} else {
		o.command.Keys(yield)
	}
}

// Element is the member or field that the command names.
func (o *standaloneOp) Element() (key object.Key, name, score []byte, ok bool) {
	return o.command.element()
}

// finish gives the command the store's error, if any, and releases its events.
func (o *standaloneOp) finish() {
	if o.Err != nil {
		o.command.Reply, o.command.Err = o.command.Reply[:o.replied], errorOf(o.Err)
		o.command.Drop()
	}
	if o.events != nil {
		o.c.Events.Settle(o.events, o.Err == nil || errors.Is(o.command.Err, ErrIndeterminate))
	}
}
