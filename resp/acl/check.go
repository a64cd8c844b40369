package acl

import (
	"slices"

	"github.com/kindredkv/kindred/internal/glob"
)

// Denied is the reason for a denial. If selectors deny for different reasons, the greatest is reported.
type Denied uint8

// Reasons for a denial.
const (
	Allowed Denied = iota
	DeniedCommand
	DeniedKey
	DeniedChannel
	DeniedAuth // failed authentication; used only in the log
)

// Unlimited reports whether the user may do everything, so that nothing need be checked.
func (u *User) Unlimited() bool { return u.unlimited }

// Check reports whether the user may run a command. On denial, at is the index of the offending argument, or 0 for the
// command itself.
func (u *User) Check(c *Command, args [][]byte) (why Denied, at int) {
	if u.unlimited {
		return Allowed, 0
	}
	why = DeniedCommand
	for _, s := range u.selectors {
		reason, index := s.check(c, args)
		if reason == Allowed {
			return Allowed, 0
		}
		if reason > why || (reason == why && index > at) {
			why, at = reason, index
		}
	}
	return why, at
}

func (s *selector) check(c *Command, args [][]byte) (why Denied, at int) {
	if c.Closed || (!s.allCommands && !c.Anyone && !s.allows(c, args)) {
		return DeniedCommand, 0
	}
	if !s.allKeys && c.Keys != nil {
		if at := s.deniedKey(c.Keys(args), args); at > 0 {
			return DeniedKey, at
		}
	}
	if !s.allChannels && c.Channels != nil {
		for _, ch := range c.Channels(args) {
			if !s.allowsChannel(args[ch.At], ch.Pattern) {
				return DeniedChannel, ch.At
			}
		}
	}
	return Allowed, 0
}

func (s *selector) allows(c *Command, args [][]byte) bool {
	if s.allowed.has(c.ID) && (c.variant == nil || s.allowed.has(c.variant.ID) || !c.Variant.Matches(args)) {
		return true
	}
	first := s.firstArgs[c.ID]
	return len(first) > 0 && len(args) > 1 && slices.Contains(first, lower(string(args[1])))
}

// deniedKey returns the argument index of the first denied key, or 0 if all are allowed.
func (s *selector) deniedKey(keys Keys, args [][]byte) int {
	if keys.First > 0 {
		for i := keys.First; i <= keys.Last; i += keys.Step {
			if !s.allowsKey(string(args[i]), keys.Access) {
				return i
			}
		}
	}
	for _, k := range keys.More {
		if !s.allowsKey(string(args[k.At]), k.Access) {
			return k.At
		}
	}
	return 0
}

func (s *selector) allowsKey(key string, access Access) bool {
	for _, k := range s.keys {
		if k.access&access == access && glob.Match(k.pattern, key) {
			return true
		}
	}
	return false
}

func (s *selector) allowsChannel(channel []byte, pattern bool) bool {
	for _, c := range s.channels {
		if (pattern && c == string(channel)) || (!pattern && glob.Match(c, string(channel))) {
			return true
		}
	}
	return false
}

// MayReadAll reports whether the user may run a command that reads keys not named in its arguments. A single selector
// must allow both the command and reading every key.
func (u *User) MayReadAll(c *Command, args [][]byte) bool {
	return u.unlimited || slices.ContainsFunc(u.selectors, func(s *selector) bool {
		why, _ := s.check(c, args)
		return why == Allowed && (s.allKeys || slices.ContainsFunc(s.keys, func(k keyPattern) bool {
			return k.pattern == "*" && k.access&Read != 0
		}))
	})
}

// MayRead reports whether one of the user's selectors allows reading a key.
func (u *User) MayRead(key string) bool {
	return u.unlimited || slices.ContainsFunc(u.selectors, func(s *selector) bool {
		return s.allKeys || s.allowsKey(key, Read)
	})
}

// MayUse reports whether the user may publish or subscribe to a channel, or subscribe to a channel pattern.
func (u *User) MayUse(channel []byte, pattern bool) bool {
	return u.unlimited || slices.ContainsFunc(u.selectors, func(s *selector) bool {
		return s.allChannels || s.allowsChannel(channel, pattern)
	})
}
