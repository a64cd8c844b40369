package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// errAgain says that stores are to be asked again: the effect which one held could not be had, for it may have been
// taken back, or too many have not answered.
var errAgain = errors.New("it is not known whether a command has taken effect")

// adopt has this store, and as many others as the command asks for, hold the effect that one of them has.
func (l *claim) adopt(item *claimed) error {
	c, command := l.c, item.command
	table := c.Ring()
	primaries := table.Primaries(command.Slot)
	holders := len(item.held)
	if item.answer != dedup.Held {
		for key := range command.Keys {
			if got := l.get(item, key, slices.Concat(primaries, table.Next(command.Slot))); !got {
				return errAgain
			}
		}
		if holders == 1 && !c.stillHolds(item.held[0], command) {
			return errAgain
		}
		c.replica.apply(&engine.Task{Slot: command.Slot, Body: adopted{item}, Behind: true})
	}
	if slices.Contains(primaries, c.Self) {
		holders++
	}
	need := int(command.Quorum.Or(l.settings.Quorum).Within(len(primaries)).W)
	late := item.owed // stores that may hold it when they are asked again
	for _, id := range item.free {
		if holders >= need {
			break
		}
		if !slices.Contains(primaries, id) {
			continue // a fallback keeps no more than it is sent
		}
		has := true
		for key := range command.Keys {
			has = c.wait(c.Push, id, key)
			if !has {
				break
			}
		}
		if has {
			holders++
		} else {
			late++
		}
	}
	if holders < need && late > 0 {
		return errAgain
	}
	c.Stats.Adopted.Add(1)
	if holders < need || len(item.reply) == 0 {
		c.Stats.NoQuorum.Add(1)
		return ErrNoQuorum
	}
	command.Reply = append(command.Reply[:0], item.reply...)
	return nil
}

// get has this store get what a holder has of a key. Where that is a fallback its hint may have been delivered
// meanwhile, and gone: then a replica has it.
func (l *claim) get(item *claimed, key object.Key, replicas []ring.NodeID) bool {
	c := l.c
	if i := slices.IndexFunc(item.held, func(id ring.NodeID) bool { return slices.Contains(replicas, id) }); i >= 0 {
		return c.wait(c.Pull, item.held[i], key)
	}
	hint, err := c.replica.hintAt(item.held[0], key)
	if err != nil {
		return false
	}
	if hint == nil {
		pulled := false
		for _, id := range replicas {
			if up, silence := c.Peers.Reach(string(id)); up && silence == 0 {
				pulled = c.wait(c.Pull, id, key)
				if !pulled {
					return false
				}
			}
		}
		return pulled
	}
	m := &merge{key: key, theirs: hint}
	m.Slot, m.Body = key.Slot(), m
	c.replica.apply(&m.Task)
	return m.Err == nil
}

// stillHolds asks a store once more whether it holds the effect of a command. It may have taken that back before it
// gave its keys away.
func (c *Coordinator) stillHolds(id ring.NodeID, command *Command) bool {
	key := command.Key(command.FirstKey)
	holds := make(chan bool, 1)
	c.replica.call(place{id, key}, KindClaim, &message{b: appendMark(wire.AppendKey(nil, key), command.Mark)},
		c.Settings().Timeout, func(reply []byte, err error) {
			holds <- err == nil && len(reply) > 0 && dedup.Answer(reply[0]) == dedup.Held
		})
	return <-holds
}

// wait is Pull or Push, and reports whether it succeeded.
func (c *Coordinator) wait(move func(ring.NodeID, object.Key, func(error)), peer ring.NodeID, key object.Key) bool {
	result := make(chan error, 1)
	move(peer, key, func(err error) { result <- err })
	return <-result == nil
}
