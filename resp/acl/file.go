package acl

import (
	"errors"
	"fmt"
	"strings"
)

// FileError lists all errors in an ACL file.
type FileError struct{ Errors []string }

func (e *FileError) Error() string {
	return strings.Join(e.Errors, " ") +
		" WARNING: ACL errors detected, no change to the previously active ACL rules was performed"
}

// ParseFile parses an ACL file as ACL LOAD does. Each line is empty, a comment that begins with #, or has the form
// "user name rule …". name is the file's name, for error messages. The error, if any, is a *FileError.
func (c *Commands) ParseFile(name, text string, allChannels bool) ([]*User, error) {
	var users []*User
	var all FileError
	seen := map[string]bool{}
	for i, line := range strings.Split(text, "\n") {
		words := fields(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		at := fmt.Sprintf("%s:%d", name, i+1)
		if words[0] == "role" {
			all.add("%s: %s.", at, ErrRoles)
			continue
		}
		if words[0] != "user" || len(words) < 2 {
			all.add("%s should start with user keyword followed by the username.", at)
			continue
		}
		u, err := c.NewUser(words[1], allChannels)
		switch {
		case err != nil:
			all.add("%s: username '%s' contains invalid characters.", at, words[1])
			continue
		case seen[u.Name]:
			all.add("WARNING: Duplicate user '%s' found on line %d.", u.Name, i+1)
			continue
		}
		seen[u.Name] = true
		users = append(users, c.parseRules(u, words[2:], allChannels, at, &all))
	}
	if len(all.Errors) > 0 {
		return nil, &all
	}
	return users, nil
}

// parseRules applies a line's rules one by one, so that every unknown command is reported. Of other errors it reports
// only the first, since the rest may follow from it, and omits the rule, which may be a password.
func (c *Commands) parseRules(u *User, rules []string, allChannels bool, at string, all *FileError) *User {
	rules, err := joinSelectors(rules)
	if err != nil {
		all.add("%s: Unmatched parenthesis in selector definition.", at)
		return u
	}
	reported := false
	for _, rule := range rules {
		next, err := c.Apply(u, []string{rule}, allChannels)
		switch {
		case err == nil:
			u = next
		case errors.Is(err, ErrUnknown):
			all.add("%s: Error in applying operation '%s': %s.", at, rule, ErrUnknown)
		case !reported:
			all.add("%s: %s.", at, errors.Unwrap(err))
			reported = true
		}
	}
	return u
}

func (e *FileError) add(format string, args ...any) {
	e.Errors = append(e.Errors, fmt.Sprintf(format, args...))
}
