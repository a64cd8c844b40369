package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

const eventsPerType = 3_000

// TestEventsAgreeWithRedis sends the same random commands to a node and to redis-server, and compares their keyspace
// events.
func TestEventsAgreeWithRedis(t *testing.T) {
	testkit.NeedRedis(t)
	for way, start := range map[string]func(*testing.T) *node{
		"tasks":             func(t *testing.T) *node { return newKeyspaceOver(t, engine.DefaultOptions()) },
		"in place":          func(t *testing.T) *node { return standaloneOn(t, disktest.New(), inRecords) },
		"in place on trees": func(t *testing.T) *node { return standaloneOn(t, disktest.New(), inTrees) },
	} {
		for _, f := range commandFamilies() {
			t.Run(f.name+","+way, func(t *testing.T) { compareEvents(t, start(t), &f, eventsPerType) })
		}
		t.Run("mixed,"+way, func(t *testing.T) { compareEvents(t, start(t), nil, eventsPerType) })
	}
}

func compareEvents(t *testing.T, n *node, f *family, commands int) {
	if !testkit.Soak {
		commands /= 10
	}
	n.settings.Events, _ = pubsub.ParseEventClass("KEAnm")
	seed := testkit.Seed
	d := &differential{
		t: t, redis: startRedis(t), node: n, session: n.session(), generator: newGenerator(seed, f),
		name: fmt.Sprint("seed ", seed),
	}
	d.redis.do([]byte("config"), []byte("set"), []byte("notify-keyspace-events"), []byte("EAnm"))
	heard := d.redis.again()
	heard.do([]byte("psubscribe"), []byte("__keyevent@*"))
	heard.do([]byte("subscribe"), []byte("turn"))
	for range commands {
		args := d.generator.command()
		if name := strings.ToLower(string(args[0])); slices.Contains([]string{"hello", "reset", "select"}, name) {
			continue
		}
		d.compare([][][]byte{args})
		d.redis.do([]byte("publish"), []byte("turn"), nil)
		theirs := heard.events()
		ours := n.cluster.events()
		// Redis removes an expired key when a command accesses it; Kindred removes it in the background shortly after.
		// Redis also reports a miss when a write command looks up its input, and may not look at all of several keys.
		reads := false
		if spec := n.Table().Find(args); spec != nil && spec.Run != nil && spec.Flags&command.ReadOnly != 0 {
			first, last, _ := spec.Keys(args)
			reads = first == last
		}
		unlike := func(event string) bool {
			return strings.HasPrefix(event, "expired ") || !reads && strings.HasPrefix(event, "keymiss ")
		}
		ours, theirs = slices.DeleteFunc(ours, unlike), slices.DeleteFunc(theirs, unlike)
		if unlikeEvents(args) {
			continue
		}
		if !slices.Equal(ours, theirs) {
			t.Fatalf("%s, after\n%sours   %q\ntheirs %q", d.name, d.recent(), ours, theirs)
		}
	}
}

// again is another connection to the same server.
func (r *redisServer) again() *redisServer { return connectRedis(r.t, r.conn.RemoteAddr().String()) }

// events returns the events that the server published before the next message on the channel "turn".
func (r *redisServer) events() (list []string) {
	r.t.Helper()
	for {
		message, err := readReply(r.reader)
		if err != nil {
			r.t.Fatal(err)
		}
		m := message.([]any)
		if m[0] == "message" {
			return list
		}
		_, event, _ := strings.Cut(m[2].(string), "__:")
		list = append(list, fmt.Sprintf("%s %s", event, m[3]))
	}
}

// unlikeEvents reports whether Redis 7.0 publishes different events for a command: it creates a consumer only when it
// has entries for it, trims other streams a little, and creates keys that have already expired.
func unlikeEvents(args [][]byte) bool {
	switch strings.ToLower(string(args[0])) {
	case "xclaim", "xautoclaim", "xreadgroup", "xgroup":
		return true
	case "set": // a deadline that has passed
		return slices.ContainsFunc(args[min(3, len(args)):], func(arg []byte) bool { return string(arg) == "1" })
	case "xadd", "xtrim":
		return slices.ContainsFunc(args, func(arg []byte) bool { return string(arg) == "~" })
	default:
		return false
	}
}

// TestEvents covers events that Redis 7.0 lacks, or reports differently from 7.2 and 7.4.
func TestEvents(t *testing.T) {
	n := newNode(t)
	n.settings.ProtoMaxBulkLen = 1 << 20
	n.settings.Events, _ = pubsub.ParseEventClass("KAnm")
	s := n.session()
	for _, c := range []struct{ command, want string }{
		{"hset h a 1 b 2", "new h, hset h"},
		{"hexpire h 100 fields 1 a", "hexpire h"},
		{"hpersist h fields 2 a b", "hpersist h"},
		{"hpersist h fields 1 a", ""},
		{"hexpireat h 1 fields 2 a b", "hdel h, del h"},
		{"xgroup create x g $ mkstream", "new x, xgroup-create x"},
		{"xgroup createconsumer x g c", "xgroup-createconsumer x"},
		{"xgroup createconsumer x g c", ""},
		{"xgroup setid x g 0", "xgroup-setid x"},
		{"xadd x 1-1 f v", "xadd x"},
		{"xadd short maxlen 0 1 f v", "new short, xadd short, xtrim short"},
		{"xreadgroup group g d streams x >", "xgroup-createconsumer x"},
		{"xreadgroup group g d streams x >", ""},
		{"xgroup delconsumer x g c", "xgroup-delconsumer x"},
		{"xgroup destroy x g", "xgroup-destroy x"},
		{"get nothing", "keymiss nothing"},
		{"bitfield full overflow fail incrby u8 0 -1", "new full"}, // as Redis 7.0 does
		{"set past v exat 1", ""},
		{"bitfield past get u8 0", ""},
		{"set k v px 1", "new k, set k, expire k"},
		{"kindred.expire k", "expired k"},
		{"hset h a 1 b 2", "new h, hset h"},
		{"hpexpire h 1 fields 1 a", "hexpire h"},
		{"kindred.expire h", "hexpired h"},
		{"hpexpire h 1 fields 1 b", "hexpire h"},
		{"kindred.expire h", "hexpired h, del h"},
		{"del past", ""},
		{"set past v", "new past, set past"},
		{"set past v pxat 1", "del past"},
		{"kindred.expire past", ""},
		{"set m v", "new m, set m"},
		{"move m 1", "new m, move_from m, move_to m"},
		{"move m 1", ""},
	} {
		if strings.HasPrefix(c.command, "kindred.expire ") {
			time.Sleep(5 * time.Millisecond) // until it has expired
		}
		n.run(s, c.command)
		if got := strings.Join(n.cluster.events(), ", "); got != c.want {
			t.Errorf("%s: %q, want %q", c.command, got, c.want)
		}
	}
	n.settings.Events, _ = pubsub.ParseEventClass("Koc")
	n.run(s, "sadd m v", "copy m m db 1 replace")
	if got := strings.Join(n.cluster.events(), ", "); got != "overwritten m, type_changed m" {
		t.Errorf("COPY over a string: %q", got)
	}
	n.settings.Events, _ = pubsub.ParseEventClass("Kg")
	for _, c := range [][2]string{
		{"set other v ex 100", "expire other"}, {"get nothing", ""}, {"del other", "del other"},
	} {
		n.run(s, c[0])
		if got := strings.Join(n.cluster.events(), ", "); got != c[1] {
			t.Errorf("%s: %q, want %q", c[0], got, c[1])
		}
	}
}
