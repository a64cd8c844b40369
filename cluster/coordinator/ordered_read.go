package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// Repair merges one key at a time, so a store may hold a part of an ordered transaction. A read's quorum completes
// those that had committed when the read began, and this node's own later writes are whole. That leaves this race:
//
//  1. A replica confirms the digests of keys a and b.
//  2. Other nodes commit a transaction on both, and a repair brings only a to this store.
//  3. The read runs.
//
// So if a change from another node has entered the slot during a read of several keys, the slot's leader answers it.

// Orderer runs reads among the ordered writes: see package serial.
type Orderer interface {
	// ForeignChanges returns a number that changes before the store shows a change of a slot that another node has
	// coordinated or ordered.
	ForeignChanges(slot object.Slot) uint32
	// OrdersReads reports whether Read may be used with a quorum.
	OrdersReads(choice ring.Quorum) bool
	// Read runs at least one command, those of each slot in order. It calls done once, later.
	Read(commands []*Command, done func())
}

// mustBeWhole reports whether the command is a quorum read of several keys, on the store of a primary.
func (o *op) mustBeWhole() bool {
	return o.command.ReadsSeveralKeys() && o.read.consults && o.FallbackFor == nil && o.b.c.Orderer != nil
}

// noteForeignChanges must precede noteVotes.
func (o *op) noteForeignChanges() {
	if o.mustBeWhole() {
		o.read.foreign = o.b.c.Orderer.ForeignChanges(o.Slot)
	}
}

// mayBeTorn reports whether the command's reply may show a part of an ordered transaction.
func (o *op) mayBeTorn() bool {
	orderer := o.b.c.Orderer
	return o.mustBeWhole() && o.command.Err == nil && o.read.foreign != orderer.ForeignChanges(o.Slot) &&
		orderer.OrdersReads(o.command.Quorum)
}

// readsToOrder returns the reads that may be torn, and the later reads of their slots, which must not show older data.
// A read that a write of its slot follows cannot run again. Its origin has it ordered instead.
func (b *batch) readsToOrder() (reads []*op) {
	if !b.atomic || b.txn != nil {
		return nil
	}
	var torn object.SlotSet
	for i := range b.ops {
		switch o := &b.ops[i]; {
		case o.command.Mode&Write != 0:
			if torn.Has(o.Slot) {
				reads = slices.DeleteFunc(reads, func(read *op) bool { return read.Slot == o.Slot })
			}
		case o.mayBeTorn() || (torn.Has(o.Slot) && o.command.Err == nil):
			torn.Add(o.Slot)
			reads = append(reads, o)
		}
	}
	return reads
}

// orderReads replaces the outcomes of reads by those of ordered ones, and then notifies the submitter. Where nothing
// can be ordered, as under a sloppy quorum without a majority, the first replies stand.
func (b *batch) orderReads(reads []*op) {
	ordered := make([]*Command, len(reads))
	for i, o := range reads {
		c := o.command
		ordered[i] = &Command{
			Args: c.Args, FirstKey: c.FirstKey, LastKey: c.LastKey, KeyStep: c.KeyStep, Slot: c.Slot, DB: c.DB,
			Proto: c.Proto, Mode: c.Mode &^ Fallback, Quorum: c.Quorum,
			Silent: true, // the first run has published the events, and counted the hits
		}
	}
	b.c.Orderer.Read(ordered, func() {
		var unordered object.SlotSet
		for _, c := range ordered {
			if errors.Is(c.Err, ErrUnordered) {
				unordered.Add(c.Slot)
			}
		}
		for i, o := range reads {
			if !unordered.Has(o.Slot) {
				o.dropReply()
				o.command.Reply, o.command.Err = append(o.command.Reply, ordered[i].Reply...), ordered[i].Err
			}
		}
		b.notify()
	})
}
