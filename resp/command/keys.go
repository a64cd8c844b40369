package command

import (
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/subscription"
)

// places are the positions of all keys in a command; nil when it has none, or a wrong number of them.
func (s *Spec) places(args [][]byte) []int { return s.appendPlaces(nil, args) }

// AppendKeyNames appends the names of a command's keys.
func (s *Spec) AppendKeyNames(names, args [][]byte) [][]byte {
	var room [UsualKeys]int
	for _, i := range s.appendPlaces(room[:0], args) {
		names = append(names, args[i])
	}
	return names
}

// UsualKeys is how many keys most commands, scripts and transactions have at most.
const UsualKeys = 16

func (s *Spec) appendPlaces(places []int, args [][]byte) []int {
	first, last, step := s.Keys(args)
	if first == 0 {
		return places
	}
	if s.NumKeys > 0 && s.FirstKey > 0 {
		places = append(places, s.FirstKey)
	}
	for i := first; i <= last; i += step {
		places = append(places, i)
	}
	if s.Target != nil {
		if stored := s.Target(args); stored > 0 {
			places = append(places, stored)
		}
	}
	return places
}

// KeyFlagsAt tells what a command does to the key at one of its places, by the number of that.
func (s *Spec) KeyFlagsAt(n int, args [][]byte) KeyFlags {
	flags := s.KeyFlags[min(n, len(s.KeyFlags)-1)]
	switch {
	case flags&KeyVariableFlags != 0:
		return s.KeyFlagsOf(args)
	case s.Name == "sort" && n > 0: // what it stores to, which may stand anywhere and has no key spec
		return KeyOW | KeyUpdate
	}
	return flags
}

// Places are the positions of all keys in a command; nil when it has none, or a wrong number of them.
func (s *Spec) Places(args [][]byte) []int {
	if !s.ArityOK(len(args)) {
		return nil
	}
	return s.places(args)
}

// Message is what PUBLISH or SPUBLISH sends.
func (s *Spec) Message(args [][]byte) pubsub.Message {
	m := pubsub.Message{Kind: subscription.Channel, Channel: args[1], Payload: args[2]}
	if s.Name == "spublish" {
		m.Kind = subscription.Shard
	}
	return m
}
