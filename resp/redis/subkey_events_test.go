package redis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// messages returns what the events since the last call publish, in the form of redisServer.events.
func (n *node) messages() (list []string) {
	a := pubsub.Announcer{
		Classes: func() pubsub.EventClass { return n.settings.Events },
		Shown:   func(db uint8) uint8 { return db },
		Publish: func(_ object.Slot, channel, message []byte) {
			_, about, _ := strings.Cut(string(channel), "__:")
			list = append(list, about+" "+string(message))
		},
	}
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	a.PublishEvents(n.cluster.told)
	n.cluster.told = nil
	return list
}

func TestSubkeyEventsAgreeWithRedis(t *testing.T) {
	const classes = "hSTIV"
	for _, inlineBytes := range []int{engine.DefaultOptions().InlineBytes, 0} {
		o := engine.DefaultOptions()
		o.InlineBytes = inlineBytes
		n, redis := newKeyspaceOver(t, o), connectRedis(t, testkit.Redis8.Start(t, "--notify-keyspace-events", classes))
		n.settings.Events, _ = pubsub.ParseEventClass(classes)
		heard, s, g, total := redis.again(), n.session(), newGenerator(testkit.Seed, nil), 0
		heard.doAll(batchOf("psubscribe __sub*", "subscribe turn"))
		for range 1500 {
			var args [][]byte
			for _, word := range g.fieldChangeWords() {
				args = append(args, []byte(word))
			}
			n.reply(t, s, [][][]byte{args})
			redis.do(args...)
			redis.do([]byte("publish"), []byte("turn"), nil)
			ours, theirs := n.messages(), heard.events()
			if total += len(theirs); !slices.Equal(ours, theirs) {
				t.Fatalf("seed %d, %q\nours   %q\ntheirs %q", testkit.Seed, args, ours, theirs)
			}
		}
		if total < 1000 {
			t.Errorf("only %d messages were compared", total)
		}
	}
}

func (g *generator) fieldChangeWords() []string {
	k, field := g.pick("h", "two\nlines"), g.pick("f1", "f2")
	fields, pairs := g.fieldList(false), g.fieldList(true)
	expiry := [][]string{nil, {"ex", "900"}, {"pxat", "1"}}[g.rng.IntN(3)]
	all := [][]string{
		slices.Concat([]string{g.pick("hset", "hmset"), k}, pairs[2:]),
		{g.pick("hsetnx", "hincrby", "hincrbyfloat"), k, field, "1"},
		slices.Concat([]string{"hdel", k}, fields[2:]),
		slices.Concat([]string{g.pick("hgetdel", "hpersist", "hpersist"), k}, fields),
		slices.Concat([]string{"hexpire", k, g.pick("0", "900", "900")}, g.maybe(2, g.pick("nx", "xx")), fields),
		slices.Concat([]string{"hsetex", k}, g.maybe(3, g.pick("fnx", "fxx")), expiry, pairs),
		slices.Concat([]string{"hgetex", k}, expiry, g.maybe(3, "persist"), fields),
	}
	return all[g.rng.IntN(len(all))]
}

func TestEventsNameTheExpiredFields(t *testing.T) {
	overStores(t, func(t *testing.T, n *node) {
		n.settings.Events, _ = pubsub.ParseEventClass("hT")
		s := n.session()
		for _, c := range []struct{ expire, then, want string }{
			{"hpexpire h 1 fields 2 a b", "kindred.expire h", "hexpired 1:h|1:a,1:b"},
			{"hpexpire h 1 fields 3 a b c", "kindred.expire h", "hexpired 1:h|1:a,1:b,1:c"},
			{"hpexpire h 1 fields 3 a b c", "hset h a 2", "hexpired 1:h|1:a,1:b,1:c; hset 1:h|1:a"},
		} {
			n.run(s, "del h")
			n.run(s, "hset h a 1 b 1 c 1")
			n.run(s, c.expire)
			n.messages()
			time.Sleep(5 * time.Millisecond) // until they have expired
			n.run(s, c.then)
			if got := strings.Join(n.messages(), "; "); got != c.want {
				t.Errorf("%s, %s: %q, want %q", c.expire, c.then, got, c.want)
			}
		}
	})
}
