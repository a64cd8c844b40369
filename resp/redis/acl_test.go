package redis

import (
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// TestUsersAgreeWithRedis creates users on one connection, authenticates as them, and compares refusals.
func TestUsersAgreeWithRedis(t *testing.T) {
	redis := startRedis(t)
	n := newKeyspace(t)
	s := n.session()
	older := before72(redis)
	for _, line := range []string{
		"acl whoami", "acl users", "acl setuser",
		"acl setuser alice on >pw ~a:* +get +set +acl|whoami +sort +select|1 (%R~b:* +get +mget)",
		"acl getuser alice x", "acl getuser nobody",
		"acl setuser 'a b'", "acl deluser", "acl deluser default", "acl deluser nobody alice2",
		"acl dryrun", "acl dryrun nobody get a", "acl dryrun alice nope", "acl dryrun alice get",
		"acl dryrun alice client nope", "acl genpass 0", "acl genpass 4097", "acl genpass x", "acl genpass 1 2",
		"acl log x", "acl log 1 2", "acl log reset", "acl load", "acl save", "acl cat nope", "acl cat a b", "acl nope",
		"auth alice", "auth alice no", "auth nobody pw", "auth alice pw", "acl whoami", "acl users", "get a:1",
		"get b:1", "get c", "set b:1 x", "mget b:1 b:2", "mget a:1 b:1", "select 0", "select 1", "ping", "echo x",
		"sort a:l", "sort a:l by nosort", "sort a:l by w_*", "sort a:l get #", "auth default any", "acl whoami",
		"acl setuser alice +@all ~*", "auth alice pw", "sort a:l by w_* get #", "acl setuser alice off",
		"get x", "auth alice pw", "client kill user nobody",
		"acl setuser default >secret", "reset", "get x", "auth secret", "acl setuser default nopass",
		"acl setuser default -@all +acl +auth ~*", "get x", "acl setuser default +@all",
		"acl setuser default off", "get x", "reset", "get x", "auth default any", "auth alice pw",
	} {
		batch := batchOf(line)
		ours, theirs := n.reply(t, s, batch), redis.do(batch[0]...)
		if older && (strings.HasPrefix(line, "acl getuser") || strings.HasPrefix(line, "acl dryrun") ||
			refused(ours) && refused(theirs)) {
			continue // the texts differ
		}
		if !reflect.DeepEqual(ours, theirs) {
			t.Errorf("%s:\nours   %#v\ntheirs %#v", line, ours, theirs)
		}
	}
}

// twoNodes are two nodes that have the same users.
func twoNodes(t *testing.T) (a, b *node, shared *metadata.Register) {
	shared = metadata.Standalone()
	a, b = newKeyspace(t), newKeyspace(t)
	for _, n := range []*node{a, b} {
		n.Share(shared)
	}
	return a, b, shared
}

func TestUsersAreThoseOfAllNodes(t *testing.T) {
	a, b, _ := twoNodes(t)
	at, bob := a.session(), b.session()
	expect := func(n *node, s *frontend.Session, line, want string) {
		t.Helper()
		if got := n.run(s, line); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	expect(b, bob, "auth bob pw", "-CLUSTERDOWN") // it has not met the cluster
	if err := b.ConfiguredUsers(nil); err != nil {
		t.Fatal(err)
	}
	expect(b, bob, "auth bob pw", "-WRONGPASS")
	expect(a, at, "acl setuser bob on >pw +get +set ~b*", "+OK")
	expect(b, bob, "auth bob pw", "+OK")
	expect(b, bob, "set b1 x", "+OK")
	expect(b, bob, "set a1 x", "-NOPERM No permissions to access a key")
	expect(b, bob, "quorum r 1 -- set a1 x", "-NOPERM User bob has no permissions to run the 'quorum' command")
	expect(a, at, "acl setuser bob -set", "+OK") // applies to existing connections
	expect(b, bob, "set b1 x", "-NOPERM User bob has no permissions to run the 'set' command")
	expect(a, at, "acl deluser bob", ":1")
	expect(b, bob, "get b1", "-NOPERM the user of this connection was removed")
	if last := b.clients.filters[len(b.clients.filters)-1]; last.User != "bob" {
		t.Errorf("connections were closed by %+v", last)
	}

	expect(a, at, "config set requirepass secret", "-ERR Unknown option") // of this test's configuration
	if err := a.SetPassword(&command.Request{Session: at}, "secret"); err != nil {
		t.Fatal(err)
	}
	other := b.session()
	expect(b, other, "get b1", "-NOAUTH")
	expect(b, other, "auth secret", "+OK")
	expect(b, other, "get b1", "$1")
}

// The default user's line applies before a node knows the cluster's users, and afterwards only if it is new to them.
func TestPresumedDefaultUser(t *testing.T) {
	a, b, shared := twoNodes(t)
	users, err := a.Accounts.Commands.ParseFile("f", "user default off", false)
	if err == nil {
		err = command.MarkFileUsers(shared, users)
	}
	if b.PresumeUsers(users); err != nil || b.Open() {
		t.Fatalf("before: open %v, error %v", b.Open(), err)
	}
	if err := b.ConfiguredUsers(users); err != nil || !b.Open() {
		t.Errorf("afterwards: open %v, error %v", b.Open(), err)
	}
}

// A start with requirepass leaves the same marker as the line that CONFIG REWRITE or ACL SAVE writes for it.
func TestPasswordMovesFromRequirepassToALine(t *testing.T) {
	before, after, _ := twoNodes(t)
	before.settings.RequirePass = "pw"
	if err := before.ConfiguredUsers(nil); err != nil {
		t.Fatal(err)
	}
	users := []*acl.User{before.DefaultUser()}
	after.PresumeUsers(users)
	if err := after.ConfiguredUsers(users); err != nil || after.Open() {
		t.Errorf("open %v, error %v", after.Open(), err)
	}
}

func TestRewrittenPasswordStaysRevoked(t *testing.T) {
	a, b, _ := twoNodes(t)
	s := a.session()
	a.run(s, "acl setuser default -flushall")
	for _, password := range []string{"old", "new"} {
		if err := a.SetPassword(&command.Request{Session: s}, password); err != nil {
			t.Fatal(err)
		}
	}
	a.settings.RequirePass = "old"
	if err := a.ConfiguredUsers(nil); err != nil || !b.DefaultUser().AcceptsPassword([]byte("new")) {
		t.Errorf("a restart has changed the password; error %v", err)
	}
}

// ACL LOAD changes the default user only if the file has a line for it, whichever node loads the file.
func TestLoadKeepsTheDefaultUser(t *testing.T) {
	for _, atStart := range []string{"", "old"} {
		a, b, _ := twoNodes(t)
		a.settings.RequirePass, b.settings.RequirePass = "new", atStart
		if err := a.SetPassword(&command.Request{Session: a.session()}, "new"); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			at                    *node
			file, password, users string
		}{
			{a, "user one on", "new", "default one"},
			{b, "user two on", "new", "default two"},
			{b, "user default on >line +@all", "line", "default"},
			{a, "", "line", "default"},
		} {
			users, err := a.Accounts.Commands.ParseFile("f", step.file, false)
			if err == nil {
				err = step.at.ReplaceUsers(nil, users)
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range []*node{a, b} {
				var names []string
				for _, u := range n.Users() {
					names = append(names, u.Name)
				}
				if strings.Join(names, " ") != step.users ||
					!slices.Equal(n.DefaultUser().Passwords(), []string{acl.HashPassword(step.password)}) {
					t.Errorf("requirepass %q, after %q: %v", atStart, step.file, command.UserLines(n.Users()))
				}
			}
		}
	}
}

// A node that has missed a change of the password does not undo it with ACL LOAD.
func TestLoadOnAnOutdatedNodeKeepsThePassword(t *testing.T) {
	a, _, ours := twoNodes(t)
	b, _, theirs := twoNodes(t)
	if err := a.SetPassword(&command.Request{Session: a.session()}, "new"); err != nil {
		t.Fatal(err)
	}
	for range 3 { // so that its stamps are the later ones
		if err := b.ReplaceUsers(nil, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := ours.Subset("user/").Import(theirs.Subset("user/").Export()); err != nil || a.Open() {
		t.Errorf("open %v, error %v", a.Open(), err)
	}
}

func TestIgnoredRequirepassIsLogged(t *testing.T) {
	n, _, _ := twoNodes(t)
	var log strings.Builder
	n.Logger = slog.New(slog.NewTextHandler(&log, nil))
	start := func(password string, ignored bool) {
		t.Helper()
		log.Reset()
		n.settings.RequirePass = password
		err := n.ConfiguredUsers(nil)
		if err != nil || strings.Contains(log.String(), "ignoring requirepass") != ignored {
			t.Errorf("a start with %q logs %q; error %v", password, log.String(), err)
		}
	}
	start("A", false)
	n.run(n.session(), "auth A", "acl setuser default -flushall")
	start("A", false)
	start("B", false)
	start("A", true)
	start("", false)
	n.run(n.session(), "auth B", "acl setuser default nopass")
	start("B", true)
}

func TestPresumedDefaultUserKeepsRequirepass(t *testing.T) {
	n, _, _ := twoNodes(t)
	n.settings.RequirePass = "pw"
	users, err := n.Accounts.Commands.ParseFile("f", "user default on nopass ~* +@all", false)
	if n.PresumeUsers(users); err != nil || n.Open() {
		t.Errorf("open %v, error %v", n.Open(), err)
	}
}

// A configuration line is applied only once: a node that starts with an old file does not restore deleted users.
func TestConfiguredUsersApplyOnce(t *testing.T) {
	a, b, shared := twoNodes(t)
	s := a.session()
	users := func(lines string) []*acl.User {
		t.Helper()
		users, err := a.Accounts.Commands.ParseFile("f", lines, false)
		if err != nil {
			t.Fatal(err)
		}
		return users
	}
	begin := func(n *node, lines, want string) {
		t.Helper()
		if err := n.ConfiguredUsers(users(lines)); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(command.UserLines(n.Users())[:max(0, len(n.Users())-1)], ";"); got != want {
			t.Errorf("after a start with %q there are %s, want %s", lines, got, want)
		}
	}
	const alice, edited = "user alice on sanitize-payload ~a resetchannels -@all +get",
		"user alice on sanitize-payload ~b resetchannels -@all +get"
	begin(a, "user alice on ~a +get", alice)
	begin(b, "user alice on ~a +get", alice)
	a.run(s, "acl deluser alice")
	begin(b, "user alice on ~a +get", "")
	begin(b, "user alice on ~b +get", edited)

	// Lines that the cluster wrote to a file are not applied again either.
	if err := command.MarkFileUsers(shared, a.Users()); err != nil {
		t.Fatal(err)
	}
	a.run(s, "acl setuser alice off")
	begin(a, edited, strings.Replace(edited, "on", "off", 1))

	// The configured password is applied after the default user has been changed.
	a.settings.RequirePass = "one"
	begin(a, "", strings.Replace(edited, "on", "off", 1))
	if err := a.SetPassword(&command.Request{Session: s}, "two"); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ configured, holds string }{{"one", "two"}, {"three", "three"}, {"one", "three"}} {
		a.settings.RequirePass = step.configured
		if err := a.ConfiguredUsers(nil); err != nil {
			t.Fatal(err)
		}
		if !b.DefaultUser().AcceptsPassword([]byte(step.holds)) {
			t.Errorf("after a start with the password %s it is not %s", step.configured, step.holds)
		}
	}
}

func TestLogOfRefusals(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "acl setuser bob on nopass +get ~b",
		"auth bob x", "get a", "get a", "set b 1", "auth nobody x", "auth default x", "hello 3")
	log := n.reply(t, s, batchOf("acl log")).([]any)
	want := [][]any{{"auth", "auth", "nobody", 1}, {"command", "set", "bob", 1}, {"key", "a", "bob", 2}}
	if len(log) != len(want) {
		t.Fatalf("%d entries: %v", len(log), log)
	}
	for i, e := range log {
		entry := e.(replyMap)
		got := []any{entry["reason"], entry["object"], entry["username"], int(entry["count"].(int64))}
		if !reflect.DeepEqual(got, want[i]) {
			t.Errorf("entry %d is %v, want %v", i, got, want[i])
		}
	}
	info, _ := infoOf(t, n, s, "info stats")
	if info["acl_access_denied_key"] != "2" || info["acl_access_denied_auth"] != "1" {
		t.Errorf("INFO has %v", info)
	}
}

func TestALoggedRefusalNamesTheCommandOfItsClient(t *testing.T) {
	for lines, want := range map[string]string{
		"get a": "get", "auth nobody x": "auth", "multi;get a;discard": "get",
		"eval 'redis.call([[get]], [[a]])' 0":                       "eval",
		"eval 'for i = 1, 3e6 do end redis.call([[get]], [[a]])' 0": "eval",
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, "acl setuser bob on nopass +@all ~b*", "auth bob x")
		n.run(s, strings.Split(lines, ";")...)
		if log := fmt.Sprint(n.reply(t, s, batchOf("acl log"))); !strings.Contains(log, " cmd="+want+" ") {
			t.Errorf("%s: %s", lines, log)
		}
	}
}

// A script runs on a private copy of its client's session.
func TestLogOfRefusalsInScripts(t *testing.T) {
	const denied = "redis.pcall([[get]], [[a]]) "
	for _, lines := range []string{
		"eval '" + denied + "redis.call([[incr]], [[b]]) return redis.call([[get]], [[a]])' 0",
		"eval '" + denied + "for i = 1, 3e6 do end redis.call([[incr]], [[b]])' 1 b",
		"multi;eval '" + denied + "redis.call([[incr]], [[b]])' 0;exec",
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, "acl setuser bob on nopass +@all ~b*", "auth bob x", "client setname me")
		n.run(s, strings.Split(lines, ";")...)
		log := n.reply(t, s, batchOf("acl log")).([]any)
		if entry := fmt.Sprint(log); len(log) != 1 || !strings.Contains(entry, " reason key context lua object a ") ||
			!strings.Contains(entry, " laddr=127.0.0.1:6379 fd=0 name=me ") {
			t.Errorf("%s: %s", lines, entry)
		}
	}
}

// A client is disconnected if its user loses permission for one of its subscriptions. Other clients are not.
func TestSubscribersObeyChangedRules(t *testing.T) {
	n := newKeyspace(t)
	admin := n.session()
	n.run(admin, "acl setuser bob on nopass +@all &news.* &other")
	sessions := map[string]*frontend.Session{}
	for i, line := range []string{
		"subscribe news.1", "subscribe other", "psubscribe news.*", "ssubscribe news.2", "psubscribe o*",
		"publish other x", "publish no x",
	} {
		s := n.session()
		s.ID = uint64(100 + i)
		n.run(s, "auth bob x", "hello 3")
		if reply := n.run(s, line); strings.HasPrefix(reply, "-") != (i == 4 || i == 6) {
			t.Errorf("%s: %q", line, reply)
		}
		sessions[line] = s
		n.clients.sessions = append(n.clients.sessions, s)
	}
	for _, tt := range []struct {
		rule string
		cut  []string
	}{
		{"+get", nil},
		{"&more", nil},
		{"resetchannels &news.1 &other", []string{"psubscribe news.*", "ssubscribe news.2"}},
		{"allchannels", nil},
	} {
		n.clients.filters = nil
		n.run(admin, "acl setuser bob "+tt.rule)
		var want []uint64
		for _, line := range tt.cut {
			want = append(want, sessions[line].ID)
		}
		var cut []uint64
		for _, f := range n.clients.filters {
			cut = append(cut, f.IDs...)
		}
		if !slices.Equal(cut, want) {
			t.Errorf("%s cuts off %v, want %v", tt.rule, cut, want)
		}
	}
}

// Permissions also apply inside a transaction and after QUORUM, whatever the rules were when the command was queued.
func TestTransactionsObeyUsers(t *testing.T) {
	n := newKeyspace(t)
	admin, s := n.session(), n.session()
	n.run(admin, "acl setuser bob on nopass +@all ~b*", "set a secret", "set b1 1", "set b2 2")
	n.run(s, "auth bob x")
	for _, tt := range []struct{ queued, change, want string }{
		{"get b1|get a", "", "-EXECABORT Transaction discarded because of previous errors."},
		{"get b1|quorum r 1 -- get a|get b2", "", "[1 NOPERM No permissions to access a key 2]"},
		{"get b1|get b2|quorum r 1 -- get b1", "resetkeys ~b1", "[1 NOPERM No permissions to access a key 1]"},
		{"get b1|get b1", "resetkeys", "[NOPERM No permissions to access a key NOPERM No permissions to access a key]"},
		{"kindred.exec 1 b1 x get a", "", "-EXECABORT Transaction discarded because of previous errors."},
	} {
		n.run(s, "multi")
		n.run(s, strings.Split(tt.queued, "|")...)
		if tt.change != "" {
			n.run(admin, "acl setuser bob "+tt.change)
		}
		got := n.reply(t, s, batchOf("exec"))
		text := fmt.Sprint(got)
		if e, ok := got.(replyError); ok {
			text = "-" + string(e)
		}
		if text != tt.want {
			t.Errorf("%s: %s, want %s", tt.queued, text, tt.want)
		}
	}
}

// A line without a channel rule is the same line under both values of acl-pubsub-default.
func TestLinesApplyOnceUnderEitherChannelDefault(t *testing.T) {
	const line, selector = "user app on >old ~* +@all", "user app on >old resetchannels (+get)"
	for _, c := range []struct {
		name, first, change, second string
		all                         [2]bool // acl-pubsub-default at the two starts
		want                        string  // the user's channels, or "none" without the old password
	}{
		{"deleted", line, "acl deluser app", line, [2]bool{false, true}, "none"},
		{"new password", line, "acl setuser app <old >new", line, [2]bool{true, false}, "none"},
		{"selector", selector, "acl deluser app", selector, [2]bool{false, true}, "none"},
		{"unchanged user", line, "ping", line, [2]bool{true, false}, ""},
		{"rule added", line, "acl deluser app", line + " &*", [2]bool{}, "&*"},
		{"rule removed", line + " &*", "acl setuser app >new", line, [2]bool{}, ""},
	} {
		n, _, _ := twoNodes(t)
		start := func(text string, all bool) {
			users, err := n.Accounts.Commands.ParseFile("f", text, all)
			if err == nil {
				err = n.ConfiguredUsers(users)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		start(c.first, c.all[0])
		n.run(n.session(), c.change)
		start(c.second, c.all[1])
		got := "none"
		if u := n.User("app"); u.AcceptsPassword([]byte("old")) {
			got = u.Rules()[0].Channels
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// Earlier versions stored only the marker of a user's text.
func TestMarkersOfEarlierVersionsStayValid(t *testing.T) {
	n, _, shared := twoNodes(t)
	marker := "userline/" + acl.HashPassword("app on nopass sanitize-payload resetchannels -@all")
	if err := shared.Set(marker, nil); err != nil {
		t.Fatal(err)
	}
	for _, all := range []bool{false, true} {
		users, err := n.Accounts.Commands.ParseFile("f", "user app on nopass", all)
		if err != nil {
			t.Fatal(err)
		}
		if err := n.ConfiguredUsers(users); err != nil || n.User("app") != nil {
			t.Errorf("allchannels %v: %v, error %v", all, command.UserLines(n.Users()), err)
		}
	}
}
