package acl

import (
	"slices"
	"strings"
)

// Access is a set of permissions on a key.
type Access uint8

// The kinds of access.
const (
	Read Access = 1 << iota
	Write
)

// keyPattern grants access to the keys that match a glob pattern.
type keyPattern struct {
	pattern string
	access  Access
}

func (p keyPattern) text() string {
	switch p.access {
	case Read:
		return "%R~" + p.pattern
	case Write:
		return "%W~" + p.pattern
	default:
		return "~" + p.pattern
	}
}

// selector is one set of rules. It is immutable once its user is built.
type selector struct {
	allCommands   bool // every command is allowed
	allKeys       bool
	allChannels   bool
	channelRule   bool // a rule has set the channels, so they do not come from acl-pubsub-default
	startsWithAll bool // the command rules start with +@all
	allowed       bits
	firstArgs     map[int][]string // by command ID: lower-case first arguments that allow an otherwise denied command
	rules         []string         // command rules after +@all or -@all, in order
	keys          []keyPattern
	channels      []string
}

func (c *Commands) newSelector(allChannels bool) *selector {
	return &selector{allChannels: allChannels, allowed: c.newBits(false)}
}

func (s *selector) clone() *selector {
	next := *s
	next.allowed, next.rules = slices.Clone(s.allowed), slices.Clone(s.rules)
	next.keys, next.channels = slices.Clone(s.keys), slices.Clone(s.channels)
	next.firstArgs = nil
	for id, args := range s.firstArgs {
		next.allowFirst(id, args...)
	}
	return &next
}

// apply applies one rule. If lenient is set, a rule that names an unknown command is kept but has no effect.
func (s *selector) apply(c *Commands, rule string, lenient bool) error {
	switch lower(rule) {
	case "allkeys", "~*":
		s.allKeys, s.keys = true, nil
	case "resetkeys":
		s.allKeys, s.keys = false, nil
	case "allchannels", "&*":
		s.allChannels, s.channels, s.channelRule = true, nil, true
	case "resetchannels":
		s.allChannels, s.channels, s.channelRule = false, nil, true
	case "allcommands", "+@all":
		s.allowAll(c, true)
	case "nocommands", "-@all":
		s.allowAll(c, false)
	case "alldbs", "resetroles": // rules of Valkey that hold for every user here
	default:
		switch name, _, _ := strings.Cut(lower(rule), "="); name {
		case "db", "resetdbs":
			return ErrDatabases
		case "role":
			return ErrRoles
		}
		switch rule[0] {
		case '~', '%':
			return s.addKeys(rule)
		case '&':
			return s.addChannels(rule[1:])
		case '+', '-':
			err := s.applyCommand(c, rule[1:], rule[0] == '+')
			if err == ErrUnknown && lenient {
				s.record(lower(rule))
				return nil
			}
			return err
		}
		return ErrSyntax
	}
	return nil
}

func (s *selector) allowAll(c *Commands, on bool) {
	s.allCommands, s.startsWithAll, s.allowed = on, on, c.newBits(on)
	s.firstArgs, s.rules = nil, nil
}

// addKeys applies a rule such as ~pattern or %R~pattern.
func (s *selector) addKeys(rule string) error {
	if s.allKeys {
		return ErrAllKeys
	}
	p := keyPattern{rule[1:], Read | Write}
	if rule[0] == '%' {
		var ok bool
		p, ok = parseAccess(rule[1:])
		if !ok {
			return ErrSyntax
		}
	}
	if hasSpace(p.pattern) {
		return ErrSyntax
	}
	if i := slices.IndexFunc(s.keys, func(k keyPattern) bool { return k.pattern == p.pattern }); i >= 0 {
		s.keys[i].access |= p.access
		return nil
	}
	s.keys = append(s.keys, p)
	return nil
}

// parseAccess parses R~pattern, W~pattern or RW~pattern.
func parseAccess(text string) (p keyPattern, ok bool) {
	letters, pattern, _ := strings.Cut(text, "~")
	for _, l := range strings.ToUpper(letters) {
		access := map[rune]Access{'R': Read, 'W': Write}[l]
		if access == 0 || p.access&access != 0 {
			return p, false
		}
		p.access |= access
	}
	p.pattern = pattern
	return p, p.access != 0
}

func (s *selector) addChannels(pattern string) error {
	switch {
	case s.allChannels:
		return ErrAllChannels
	case hasSpace(pattern):
		return ErrSyntax
	case !slices.Contains(s.channels, pattern):
		s.channels, s.channelRule = append(s.channels, pattern), true
	}
	return nil
}

// applyCommand applies a +name (on) or -name rule.
func (s *selector) applyCommand(c *Commands, name string, on bool) error {
	sign := map[bool]string{true: "+", false: "-"}[on]
	if strings.HasPrefix(name, "@") {
		bit := c.category(name[1:])
		if bit == 0 {
			return ErrUnknown
		}
		for _, command := range c.all {
			if command.Categories&bit != 0 {
				s.allow(command, on)
			}
		}
		s.record(sign + lower(name))
		return nil
	}
	if parent, first, ok := strings.CutLast(name, "|"); on && ok {
		container := c.find(parent)
		switch {
		case container == nil:
			return ErrUnknown
		case container.parent != nil:
			return ErrFirstArg
		case first == "", hasSpace(name):
			return ErrSyntax
		case container.children == nil:
			s.allowFirst(container.ID, lower(first))
			s.record(sign + lower(name))
			return nil
		}
	}
	command := c.find(name)
	if command == nil {
		return ErrUnknown
	}
	s.allow(command, on)
	if command.variant != nil {
		s.allow(command.variant, on)
	}
	s.record(sign + command.Name)
	return nil
}

// allow allows a command and its subcommands, or forbids them.
func (s *selector) allow(command *Command, on bool) {
	s.allCommands = s.allCommands && on
	s.allowed.set(command.ID, on)
	delete(s.firstArgs, command.ID)
	for _, child := range command.children {
		s.allowed.set(child.ID, on)
	}
}

func (s *selector) allowFirst(id int, args ...string) {
	if s.firstArgs == nil {
		s.firstArgs = map[int][]string{}
	}
	for _, arg := range args {
		if !slices.Contains(s.firstArgs[id], arg) {
			s.firstArgs[id] = append(s.firstArgs[id], arg)
		}
	}
}

// record appends a command rule and removes the rules that it supersedes.
func (s *selector) record(rule string) {
	s.rules = slices.DeleteFunc(s.rules, func(old string) bool {
		return old[1:] == rule[1:] || strings.HasPrefix(old[1:], rule[1:]+"|")
	})
	s.rules = append(s.rules, rule)
}

// commandsText returns the command rules as text.
func (s *selector) commandsText() string {
	first := "-@all"
	if s.startsWithAll {
		first = "+@all"
	}
	return strings.Join(append([]string{first}, s.rules...), " ")
}

func (s *selector) keysText() string {
	if s.allKeys {
		return "~*"
	}
	patterns := make([]string, len(s.keys))
	for i, k := range s.keys {
		patterns[i] = k.text()
		if patterns[i] == "~*" && len(s.keys) > 1 {
			patterns[i] = "%RW~*" // ~* cannot be combined with other patterns
		}
	}
	return strings.Join(patterns, " ")
}

func (s *selector) channelsText() string {
	if s.allChannels {
		return "&*"
	}
	patterns := make([]string, len(s.channels))
	for i, c := range s.channels {
		patterns[i] = "&" + c
	}
	return strings.Join(patterns, " ")
}

func (s *selector) text() string {
	words := []string{s.keysText(), s.channelsText(), s.commandsText()}
	if !s.allChannels {
		words = slices.Insert(words, 1, "resetchannels")
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}

// lower converts ASCII letters to lower case and leaves other bytes unchanged.
func lower(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return 'A' <= r && r <= 'Z' }) {
		return s
	}
	b := []byte(s)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}

const spaces = " \t\n\v\f\r"

// fields splits s at ASCII white space.
func fields(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune(spaces, r) })
}

// hasSpace reports whether s contains white space or NUL, which would end it in an ACL file.
func hasSpace(s string) bool { return strings.ContainsAny(s, spaces+"\x00") }
