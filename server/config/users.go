package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/redis"
)

// userLine is a `user` line with valid rules.
type userLine struct {
	statement
	name  string
	rules []string
}

// user validates and records a `user` line. readUsers applies it later, since it depends on other directives.
func (l *loader) user(s statement) {
	if len(s.words) == 0 {
		l.fault(s, errWordCount)
		return
	}
	if l.permissions == nil {
		l.permissions = redis.Table().Permissions()
	}
	u, err := l.permissions.NewUser(s.words[0], false)
	if err == nil {
		_, err = l.permissions.Apply(u, s.words[1:], false)
	}
	if err != nil {
		l.fault(s, acl.Loggable(err))
		return
	}
	l.users = append(l.users, userLine{s, s.words[0], s.words[1:]})
}

// readUsers builds the users from the recorded lines. As with directives, the last line for a user wins.
func (l *loader) readUsers() {
	c := &l.config
	if c.ACLFile != "" && len(l.users) > 0 {
		l.fault(l.users[0].statement, errUsersAndFile)
	}
	all := c.ACLPubSubDefault == pubSubAll
	for _, line := range l.users {
		u, err := l.permissions.NewUser(line.name, all)
		if err == nil {
			u, err = l.permissions.Apply(u, line.rules, all)
		}
		if err != nil { // a channel pattern combined with allchannels
			l.fault(line.statement, acl.Loggable(err))
			continue
		}
		same := func(o *acl.User) bool { return o.Name == u.Name }
		c.Users, c.IgnoredUsers = slices.DeleteFunc(c.Users, same), slices.DeleteFunc(c.IgnoredUsers, same)
		if c.isImplicitDefault(u) {
			c.IgnoredUsers = append(c.IgnoredUsers, u)
		} else {
			c.Users = append(c.Users, u)
		}
	}
}

// isImplicitDefault reports whether u is the default user as Redis writes it into every rewritten file: all
// permissions, and requirepass as its password. Such a line is ignored, so a file with requirepass and a leftover
// nopass line still requires the password.
func (c *Config) isImplicitDefault(u *acl.User) bool {
	if u.Name != acl.Default || !u.On() || !u.Unlimited() || len(u.Rules()) > 1 {
		return false
	}
	return u.NoPass() ||
		(c.RequirePass != "" && slices.Equal(u.Passwords(), []string{acl.HashPassword(string(c.RequirePass))}))
}

// UserFile is the path of an aclfile. It implements command.UserFile.
type UserFile string

// Name is the path as it was given.
func (f UserFile) Name() string { return string(f) }

// userFileError is the reply to ACL LOAD.
type userFileError struct {
	file UserFile
	err  error
}

func (e *userFileError) Error() string {
	return "Error loading ACLs, opening file '" + string(e.file) + "': " + e.err.Error()
}

func (e *userFileError) Unwrap() error { return e.err }

// Read returns the file's text, which may have any encoding that a configuration file may.
func (f UserFile) Read() (string, error) {
	content, err := os.ReadFile(string(f))
	if err != nil {
		return "", &userFileError{f, unwrapPath(err)}
	}
	text, err := decode(content)
	if err != nil {
		return "", &userFileError{f, err}
	}
	return text, nil
}

// Write replaces the file atomically.
func (f UserFile) Write(text string) error {
	path, mode := string(f), fs.FileMode(0o600)
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
	}
	return replaceFile(path, text, mode)
}

// withUsers returns the text of a file in dir, minimally changed to define exactly these users. Lines in included files
// are left alone.
func withUsers(text, dir string, users []*acl.User) string {
	given := usersOf(text, dir)
	want := map[string]*acl.User{}
	for _, u := range users {
		want[u.Name] = u
	}
	var b strings.Builder
	for old := range strings.Lines(text) {
		words, err := splitDirective(old)
		if err != nil || len(words) < 2 || !strings.EqualFold(words[0], "user") {
			b.WriteString(old)
			continue
		}
		switch u := want[words[1]]; {
		case u != nil && given[u.Name] == u.Text():
			b.WriteString(old)
		case u != nil:
			b.WriteString(formatUser(u))
			given[u.Name] = u.Text()
		case words[1] == acl.Default:
			b.WriteString(old) // the line is implicit, or applies again
		}
	}
	for _, u := range users {
		if given[u.Name] != u.Text() {
			if text := b.String(); text != "" && !strings.HasSuffix(text, "\n") {
				b.WriteByte('\n')
			}
			b.WriteString(formatUser(u))
		}
	}
	return b.String()
}

// formatUser returns the line of a configuration file that defines a user.
func formatUser(u *acl.User) string {
	words := []string{"user", quoteWord(u.Name)}
	for rule := range strings.SplitSeq(u.Text(), " ") {
		if !strings.HasPrefix(rule, "#") { // a hash stays as Redis writes it
			rule = quoteWord(rule)
		}
		words = append(words, rule)
	}
	return strings.Join(words, " ") + "\n"
}

// usersOf returns the rules of each user that the text of a file defines.
func usersOf(text, dir string) map[string]string {
	l := loader{config: Default()}
	l.apply(statements("", dir, text))
	l.readUsers()
	out := map[string]string{}
	for _, u := range l.config.Users {
		out[u.Name] = u.Text()
	}
	return out
}
