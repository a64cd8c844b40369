package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"
)

// Default is the name of the user that a connection has before it authenticates.
const Default = "default"

// User is an ACL user. It is immutable: Apply returns a new one.
type User struct {
	Name         string
	on           bool
	noPass       bool // any password is accepted
	skipSanitize bool // skip-sanitize-payload
	passwords    []string
	selectors    []*selector // the first holds the root rules

	unlimited bool // may do everything
	text      string
	digest    [sha256.Size]byte // of text
}

// NewUser returns a disabled user that may run no command. allChannels is acl-pubsub-default.
func (c *Commands) NewUser(name string, allChannels bool) (*User, error) {
	if hasSpace(name) {
		return nil, ErrName
	}
	return finished(&User{Name: name, selectors: []*selector{c.newSelector(allChannels)}}), nil
}

// NewDefault returns the initial default user, which may do everything and needs no password.
func (c *Commands) NewDefault() *User {
	s := c.newSelector(true)
	s.allKeys, s.channelRule = true, true
	s.allowAll(c, true)
	return finished(&User{Name: Default, on: true, noPass: true, selectors: []*selector{s}})
}

func finished(u *User) *User {
	s := u.selectors[0]
	u.unlimited = s.allCommands && s.allKeys && s.allChannels
	u.text = u.describe()
	u.digest = sha256.Sum256([]byte(u.text))
	return u
}

// Apply returns u with the rules applied, as in ACL SETUSER. On error, no rule is applied. allChannels is
// acl-pubsub-default.
func (c *Commands) Apply(u *User, rules []string, allChannels bool) (*User, error) {
	return c.applyAll(u, rules, allChannels, false)
}

// Restore recreates a user from its name and Text. Rules for unknown commands are preserved for nodes that know them.
func (c *Commands) Restore(name, text string) (*User, error) {
	u, err := c.NewUser(name, false)
	if err != nil {
		return nil, err
	}
	parts := strings.Split(text, " (") // a closing parenthesis may also end a pattern
	rules := fields(parts[0])
	for _, selector := range parts[1:] {
		rules = append(rules, "("+selector)
	}
	return c.applyAll(u, rules, false, true)
}

func (c *Commands) applyAll(u *User, rules []string, allChannels, lenient bool) (*User, error) {
	rules, err := joinSelectors(rules)
	if err != nil {
		return nil, err
	}
	next := *u
	next.passwords, next.selectors = slices.Clone(u.passwords), nil
	for _, s := range u.selectors {
		next.selectors = append(next.selectors, s.clone())
	}
	for _, rule := range rules {
		if err := next.apply(c, rule, allChannels, lenient); err != nil {
			return nil, &RuleError{rule, err}
		}
	}
	return finished(&next), nil
}

// joinSelectors joins each parenthesized selector that spans several arguments into one rule.
func joinSelectors(rules []string) (out []string, err error) {
	open := -1
	for i, rule := range rules {
		switch {
		case open >= 0:
			out[len(out)-1] += " " + rule
		default:
			out = append(out, rule)
			if strings.HasPrefix(rule, "(") {
				open = i
			}
		}
		if strings.HasSuffix(rule, ")") {
			open = -1
		}
	}
	if open >= 0 {
		return nil, &ParenthesisError{rules[open]}
	}
	return out, nil
}

// apply applies one rule.
func (u *User) apply(c *Commands, rule string, allChannels, lenient bool) error {
	switch lower(rule) {
	case "":
		return nil
	case "on":
		u.on = true
	case "off":
		u.on = false
	case "skip-sanitize-payload":
		u.skipSanitize = true
	case "sanitize-payload":
		u.skipSanitize = false
	case "nopass":
		u.noPass, u.passwords = true, nil
	case "resetpass":
		u.noPass, u.passwords = false, nil
	case "clearselectors":
		u.selectors = u.selectors[:1]
	case "reset":
		*u = User{Name: u.Name, selectors: []*selector{c.newSelector(allChannels)}}
	default:
		switch rule[0] {
		case '>', '#', '<', '!':
			return u.applyPassword(rule)
		case '(':
			if strings.HasSuffix(rule, ")") {
				return u.addSelector(c, rule[1:len(rule)-1], allChannels, lenient)
			}
		}
		return u.selectors[0].apply(c, rule, lenient)
	}
	return nil
}

func (u *User) addSelector(c *Commands, rules string, allChannels, lenient bool) error {
	s := c.newSelector(allChannels)
	for _, rule := range fields(rules) {
		if err := s.apply(c, rule, lenient); err != nil {
			return err
		}
	}
	u.selectors = append(u.selectors, s)
	return nil
}

// applyPassword applies >password, #hash, <password or !hash.
func (u *User) applyPassword(rule string) error {
	hash := rule[1:]
	if rule[0] == '>' || rule[0] == '<' {
		hash = HashPassword(rule[1:])
	} else if len(hash) != 2*sha256.Size || strings.Trim(hash, "0123456789abcdef") != "" {
		return ErrHash
	}
	at := slices.Index(u.passwords, hash)
	switch {
	case rule[0] == '>' || rule[0] == '#':
		u.noPass = false
		if at < 0 {
			u.passwords = append(u.passwords, hash)
		}
	case at < 0:
		return ErrNoPassword
	default:
		u.passwords = slices.Delete(u.passwords, at, at+1)
	}
	return nil
}

// HashPassword returns the hex SHA-256 hash by which rules refer to a password.
func HashPassword(password string) string {
	sum := sha256.Sum256([]byte(password))
	return hex.EncodeToString(sum[:])
}

// AcceptsPassword reports whether the user, which may be nil, can authenticate with password. To resist timing attacks
// it hashes the password even for a nil user, and compares in constant time.
func (u *User) AcceptsPassword(password []byte) bool {
	hash := []byte(HashPassword(string(password)))
	if u == nil || !u.on || u.noPass {
		return u != nil && u.on
	}
	ok := 0
	for _, p := range u.passwords {
		ok |= subtle.ConstantTimeCompare(hash, []byte(p))
	}
	return ok == 1
}

// On reports whether the user can authenticate at all.
func (u *User) On() bool { return u.on }

// NoPass reports whether the user needs no password.
func (u *User) NoPass() bool { return u.noPass }

// Flags returns the flags that ACL GETUSER shows.
func (u *User) Flags() []string {
	pick := func(on bool, yes, no string) string {
		if on {
			return yes
		}
		return no
	}
	flags := []string{pick(u.on, "on", "off")}
	if u.noPass {
		flags = append(flags, "nopass")
	}
	return append(flags, pick(u.skipSanitize, "skip-sanitize-payload", "sanitize-payload"))
}

// Passwords returns the hashes of the user's passwords.
func (u *User) Passwords() []string { return u.passwords }

// Rules is a selector as ACL GETUSER shows it.
type Rules struct{ Commands, Keys, Channels string }

// Rules returns the root rules, followed by those of the other selectors.
func (u *User) Rules() []Rules {
	out := make([]Rules, len(u.selectors))
	for i, s := range u.selectors {
		out[i] = Rules{s.commandsText(), s.keysText(), s.channelsText()}
	}
	return out
}

// Text returns the user's rules as ACL LIST shows them after the name. Applying them recreates the same permissions and
// passwords.
func (u *User) Text() string { return u.text }

// TextUnder returns the Text that the user's rules would have given under a value of acl-pubsub-default.
func (u *User) TextUnder(allChannels bool) string {
	other := *u
	other.selectors = nil
	for _, s := range u.selectors {
		s = s.clone()
		if !s.channelRule {
			s.allChannels = allChannels
		}
		other.selectors = append(other.selectors, s)
	}
	return other.describe()
}

// Digest returns a hash of Text. The caller must not modify it.
func (u *User) Digest() []byte { return u.digest[:] }

func (u *User) describe() string {
	words := u.Flags()
	for _, p := range u.passwords {
		words = append(words, "#"+p)
	}
	for i, s := range u.selectors {
		if i == 0 {
			words = append(words, s.text())
		} else {
			words = append(words, "("+s.text()+")")
		}
	}
	return strings.Join(words, " ")
}
