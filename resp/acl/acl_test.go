package acl

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// few returns a small command table: GET, SET, a container with two subcommands, PUBLISH, and AUTH for anyone.
func few() *Commands {
	key := func(access Access) func([][]byte) Keys {
		return func([][]byte) Keys { return Keys{First: 1, Last: 1, Step: 1, Access: access} }
	}
	return NewCommands([]string{"read", "write", "admin"}, []Command{
		{ID: 0, Name: "get", Categories: 1, Keys: key(Read)},
		{ID: 1, Name: "set", Categories: 2, Keys: key(Write)},
		{ID: 2, Name: "config", Categories: 0},
		{ID: 3, Name: "config|get", Categories: 4},
		{ID: 4, Name: "config|set", Categories: 4},
		{ID: 5, Name: "publish", Channels: func([][]byte) []Channel { return []Channel{{At: 1}} }},
		{ID: 6, Name: "auth", Anyone: true},
	})
}

func user(t *testing.T, c *Commands, rules string) *User {
	t.Helper()
	u, err := c.NewUser("alice", false)
	if err == nil {
		u, err = c.Apply(u, strings.Fields(rules), false)
	}
	if err != nil {
		t.Fatalf("%s: %v", rules, err)
	}
	return u
}

func (c *Commands) check(u *User, line string) string {
	words := strings.Fields(line)
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	command := c.find(words[0])
	if command.children != nil {
		command = c.find(words[0] + "|" + words[1])
	}
	why, at := u.Check(command, args)
	return fmt.Sprint(why, at)
}

func TestCheck(t *testing.T) {
	c := few()
	for _, tt := range []struct{ rules, line, want string }{
		{"", "auth x", " 0"},
		{"", "get a", "command 0"},
		{"+@all ~* &*", "set a 1", " 0"},
		{"+get", "get a", "key 1"},
		{"+get %R~a*", "get ab", " 0"},
		{"+set %R~a* %W~a", "set ab 1", "key 1"},
		{"+set %R~a %W~a", "set a 1", " 0"},
		{"+@read -get ~*", "get a", "command 0"},
		{"+config|get", "config get x", " 0"},
		{"+config|get", "config set x 1", "command 0"},
		{"+config -config|set", "config get x", " 0"},
		{"+set|a ~*", "set a 1", " 0"},
		{"+set|a ~*", "set b 1", "command 0"},
		{"+get ~a (+set ~b)", "set a 1", "key 1"},
		{"+get ~a (+set ~b)", "set b 1", " 0"},
		{"+publish &news.*", "publish news.1 x", " 0"},
		{"+publish &news.*", "publish other x", "channel 1"},
	} {
		if got := c.check(user(t, c, tt.rules), tt.line); got != tt.want {
			t.Errorf("%q: %s: %q, want %q", tt.rules, tt.line, got, tt.want)
		}
	}
}

// Ignoring a rule that limits a user to some databases would open the others.
func TestRulesForDatabases(t *testing.T) {
	c := few()
	for rule, want := range map[string]error{
		"alldbs": nil, "(+get ALLDBS)": nil, "db=0,1": ErrDatabases, "(resetdbs)": ErrDatabases,
		"resetroles": nil, "role=reader": ErrRoles,
	} {
		if _, err := c.Apply(user(t, c, ""), []string{rule}, false); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", rule, err, want)
		}
	}
}

func TestChannels(t *testing.T) {
	u := user(t, few(), "&news.* (&x)")
	for _, tt := range []struct {
		channel       string
		pattern, want bool
	}{
		{"news.1", false, true}, {"news.1", true, false}, {"news.*", true, true},
		{"x", false, true}, {"y", false, false},
	} {
		if got := u.MayUse([]byte(tt.channel), tt.pattern); got != tt.want {
			t.Errorf("%s, a pattern: %t: %t", tt.channel, tt.pattern, got)
		}
	}
}

// A user's text recreates the same user, whatever the rules were.
func TestTextMakesTheSameUser(t *testing.T) {
	c := few()
	words := []string{"on", "nopass", ">pw", "~a", "%R~b", "%W~b", "%RW~*", "~*", "resetkeys", "&c", "&*",
		"resetchannels", "+@all", "-@all", "+@read", "-@admin",
		"+config", "-config|set", "+set|x", "(+get", "~q)", "(%R~z -@all &y +@write)",
		"~\u00a0\u0085", "skip-sanitize-payload", "+get", "-get", "(~f(x) +@all -get)", "~g(x)", "+set|a b"}
	lines := []string{
		"get a", "set b 1", "config get x", "config set x 1", "set x 1", "publish c 1", "get z", "set q 1",
	}
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		u := user(t, c, "")
		for range 8 {
			if next, err := c.Apply(u, []string{words[rng.IntN(len(words))]}, seed%2 == 0); err == nil {
				u = next
			}
		}
		again, err := c.Restore(u.Name, u.Text())
		if err != nil {
			t.Fatalf("%q is refused: %v", u.Text(), err)
		}
		if again.Text() != u.Text() || again.AcceptsPassword([]byte("pw")) != u.AcceptsPassword([]byte("pw")) {
			t.Fatalf("%q is %q when it is read again", u.Text(), again.Text())
		}
		for _, line := range lines {
			if was, is := c.check(u, line), c.check(again, line); was != is {
				t.Fatalf("%q: %s: %q, and %q when it is read again", u.Text(), line, was, is)
			}
		}
	}
}

// Rules for commands of a later version are preserved for the nodes that know them.
func TestUnknownCommandsOfOthers(t *testing.T) {
	c := few()
	const text = "on sanitize-payload ~* &* +@all -vset -config|later"
	u, err := c.Restore("alice", text)
	if err != nil || u.Text() != text || c.check(u, "get a") != " 0" {
		t.Errorf("%v %v", u, err)
	}
	if _, err := c.Apply(u, []string{"+vset"}, false); !errors.Is(err, ErrUnknown) {
		t.Errorf("a rule of today: %v", err)
	}
	for _, rule := range []string{"%~x", "%Q~x", "%RR~x"} {
		if _, err := c.Apply(u, []string{"resetkeys", rule}, false); !errors.Is(err, ErrSyntax) {
			t.Errorf("%s: %v", rule, err)
		}
	}
}

func TestPasswords(t *testing.T) {
	c := few()
	for rules, want := range map[string]bool{
		"on >pw": true, "on >other >pw": true, "on >other": false, "off >pw": false, "on": false, "on nopass": true,
		"on >pw <pw": false, "on >pw resetpass": false,
	} {
		if got := user(t, c, rules).AcceptsPassword([]byte("pw")); got != want {
			t.Errorf("%s: %t", rules, got)
		}
	}
	if (*User)(nil).AcceptsPassword([]byte("pw")) {
		t.Error("nobody takes a password")
	}
}

func TestParseFile(t *testing.T) {
	c := few()
	users, err := c.ParseFile("f",
		"# users\nuser alice on >pw +get ~a\n\n #user bob on\n  user default on nopass +@all ~* &*\r\n", false)
	if err != nil || len(users) != 2 || users[0].Name != "alice" || !users[1].Unlimited() {
		t.Fatalf("%v %v", users, err)
	}
	_, err = c.ParseFile("f", "nope\nuser a +nope +later\nuser a on\nuser b #secret >other\nuser c (+get\n", false)
	const want = "f:1 should start with user keyword followed by the username. f:2: Error in applying operation " +
		"'+nope': Unknown command or category name in ACL. " +
		"f:2: Error in applying operation '+later': Unknown command or category name in ACL. WARNING: Duplicate user " +
		"'a' found on line 3. " +
		"f:4: The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters. " +
		"f:5: Unmatched parenthesis in selector definition. WARNING: ACL errors detected, no change to the " +
		"previously active ACL rules was performed"
	if err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

func TestLog(t *testing.T) {
	var l Log
	at := time.Unix(1000, 0)
	add := func(object string, after time.Duration) {
		at = at.Add(after)
		l.Add(Entry{Reason: DeniedKey, Context: TopLevel, Object: object, User: "alice", Updated: at}, 3)
	}
	add("a", 0)
	add("b", time.Second)
	add("a", time.Second)
	if got := l.Last(10); len(got) != 2 || got[0].Object != "a" || got[0].Count != 2 || got[0].ID != 0 ||
		got[0].Updated.Sub(got[0].Created) != 2*time.Second {
		t.Errorf("%+v", got)
	}
	add("a", 2*time.Minute)
	add("c", 0)
	if got := l.Last(10); len(got) != 3 || got[0].ID != 3 || got[1].Count != 1 || l.Refused(DeniedKey) != 5 {
		t.Errorf("%+v, %d refused", got, l.Refused(DeniedKey))
	}
	l.Reset()
	if len(l.Last(10)) != 0 {
		t.Error("it was not forgotten")
	}
}
