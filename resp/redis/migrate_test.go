package redis

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/resp/data"
)

// listenAs makes a node serve connecting clients one at a time. heard is called before each command runs.
func listenAs(t *testing.T, n *node, heard func(name string)) (host, port string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s, r := n.session(), bufio.NewReader(conn)
			for {
				command, err := readReply(r)
				if err != nil {
					break
				}
				var args [][]byte
				for _, arg := range command.([]any) {
					args = append(args, []byte(arg.(string)))
				}
				heard(string(args[0]))
				if _, err := conn.Write([]byte(n.serve(s, [][][]byte{args}))); err != nil {
					break
				}
			}
			conn.Close()
		}
	}()
	host, port, _ = net.SplitHostPort(l.Addr().String())
	return host, port
}

func TestMigrate(t *testing.T) {
	from, to := newKeyspace(t), newKeyspace(t)
	s, there := from.session(), to.session()
	changes := 0 // how many more times a client changes the key while it is being sent
	host, port := listenAs(t, to, func(name string) {
		if name == "RESTORE" && changes > 0 {
			changes--
			from.run(from.session(), "append busy x")
		}
	})
	from.run(s, "set a 1 pxat 4102444800123", "hset h f v", "set busy x", "set b 2", "set c 3")
	to.run(there, "set b old")
	for _, c := range []struct{ line, want string }{
		{"migrate HOST PORT none 0 1000", "+NOKEY"},
		{"migrate HOST PORT a 0 1000 copy", "+OK"},
		{"exists a", ":1"},
		{"migrate HOST PORT a 0 1000",
			"-ERR Target instance replied with error: BUSYKEY Target key name already exists."},
		{"exists a", ":1"},
		{"migrate HOST PORT '' 0 1000 replace keys a h none", "+OK"},
		{"exists a h", ":0"},
		{"migrate HOST PORT '' 0 1000 keys b c",
			"-ERR Target instance replied with error: BUSYKEY Target key name already exists."},
		{"exists b c", ":1"}, // migrated keys are gone here
		{"migrate HOST PORT x 0 1000 keys b c", "-ERR When using MIGRATE KEYS option"},
		{"migrate HOST PORT b 0 x", "-ERR value is not an integer"},
		{"migrate HOST PORT b 0 1000 nope", "-ERR syntax error"},
		{"migrate HOST PORT b 99 1000", "-ERR Target instance replied with error: ERR DB index is out of range"},
		{"eval 'return redis.call([[migrate]],[[HOST]],[[PORT]],[[b]],0,1000)' 0",
			"-ERR This Redis command is not allowed from script"},
	} {
		line := strings.NewReplacer("HOST", host, "PORT", port).Replace(c.line)
		if got := from.run(s, line); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", c.line, got, c.want)
		}
	}
	if got, want := to.run(there, "pexpiretime a", "hget h f", "get b", "get c"),
		"$1\r\nv\r\n$3\r\nold\r\n$1\r\n3\r\n"; !strings.HasPrefix(got, ":41024448") || !strings.HasSuffix(got, want) {
		t.Errorf("the target has %q, want %q", got, want)
	}

	if got := from.run(s, "multi", "migrate "+host+" "+port+" b 0 1000",
		"exec"); !strings.HasSuffix(got, "*1\r\n-ERR MIGRATE is not possible in transactions\r\n") {
		t.Errorf("in a transaction: %q", got)
	}

	changes = 3
	if got := from.run(s, fmt.Sprintf("migrate %s %s busy 0 1000", host, port), "exists busy"); got != "+OK\r\n:0\r\n" {
		t.Errorf("a key that changes: %q", got)
	}
	if got := to.run(there, "get busy"); got != "$4\r\nxxxx\r\n" {
		t.Errorf("a change is lost: the target has %q", got)
	}
	changes = 1000
	from.run(s, "set busy x")
	if got := from.run(s, fmt.Sprintf("migrate %s %s busy 0 1000 replace", host, port),
		"exists busy"); !strings.HasPrefix(got, "-ERR keys change all the time") || !strings.HasSuffix(got, ":1\r\n") {
		t.Errorf("a key that never rests: %q", got)
	}
}

// The target ends up as if MIGRATE had run after a command that runs during the transfer, or the reply says otherwise.
func TestMigrateNoticesConcurrentChanges(t *testing.T) {
	const deleted = "-ERR key 'k' was deleted during the transfer, but is at the target"
	for _, c := range []struct{ before, meanwhile, reply, check, want string }{
		{"set k v ex 10", "persist k", "+OK", "ttl k", ":-1"},
		{"set k v ex 10", "set k v", "+OK", "ttl k", ":-1"},
		{"set k v", "expire k 100", "+OK", "persist k", ":1"},
		{"set k v", "ping", "+OK", "exists k", ":1"},
		{"set k v", "del k", deleted, "exists k", ":1"},
		{"rpush k job", "lpop k", deleted, "exists k", ":1"},
	} {
		from, to := newKeyspace(t), newKeyspace(t)
		change := sync.OnceFunc(func() { from.run(from.session(), c.meanwhile) })
		host, port := listenAs(t, to, func(name string) {
			if name == "RESTORE" {
				change()
			}
		})
		from.run(from.session(), c.before)
		here := from.run(from.session(), "migrate "+host+" "+port+" '' 0 1000 replace keys k k", "exists k")
		if there := to.run(to.session(), c.check); here != c.reply+"\r\n:0\r\n" || there != c.want+"\r\n" {
			t.Errorf("%+v: %q here, and %q at the target", c, here, there)
		}
	}
}

// ACL rules and clients recognize the keys of MIGRATE, wherever they are in the command.
func TestKeysOfMigrate(t *testing.T) {
	n := newKeyspace(t)
	for line, want := range map[string]string{
		"command getkeys migrate h 1 k 0 1":                      "*1\r\n$1\r\nk\r\n",
		"command getkeys migrate h 1 '' 0 1 auth keys keys a b":  "*2\r\n$1\r\na\r\n$1\r\nb\r\n",
		"command getkeys migrate h 1 '' 0 1 auth2 a keys keys k": "*1\r\n$1\r\nk\r\n",
	} {
		if got := n.run(n.session(), line); got != want {
			t.Errorf("%s: %q", line, got)
		}
	}
}

// A key that cannot be read is not missing, whether it has siblings from the start or gets them during the transfer.
func TestMigrateReportsConflicts(t *testing.T) {
	from, to := newKeyspace(t), newKeyspace(t)
	from.settings.ConflictError = true
	s, there := from.session(), to.session()
	meanwhile := make(chan func(), 1)
	host, port := listenAs(t, to, func(name string) {
		if name == "RESTORE" && len(meanwhile) > 0 {
			(<-meanwhile)()
		}
	})
	migrate := "migrate " + host + " " + port
	from.run(s, "mset a 1 k mine")
	from.elsewhere(t, "k", nil, setTo("theirs"))
	from.expect(t, s, migrate+" k 0 1000", data.ErrConflict, migrate+" k 0 1000 copy", data.ErrConflict,
		migrate+" '' 0 1000 keys a k", data.ErrConflict, "exists a k", "2")
	to.expect(t, there, "exists a k", "0")

	from.run(s, "set late mine")
	meanwhile <- func() { from.elsewhere(t, "late", nil, setTo("theirs")) }
	from.expect(t, s, migrate+" late 0 1000", data.ErrConflict, "exists late", "1")
}
