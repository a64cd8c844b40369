package redis

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
)

// The commands here are newer than the servers that CI installs. The expected replies and events are those of Redis
// 8.12.2, and of Valkey 9.2.2 for MOVE. x and y are in two slots; {x}1 is in that of x.

const nullArrayText = "{}"

func TestMoveManyOfAList(t *testing.T) {
	for _, to := range []string{"y", "{x}1"} {
		for options, want := range map[string]struct{ moved, target string }{
			"left right":                 {"[a]", "[z a]"},
			"left left count 2 obo":      {"[b a]", "[b a z]"},
			"left left count 2 bulk":     {"[a b]", "[a b z]"},
			"left right exactly 2 obo":   {"[a b]", "[z a b]"},
			"left right count 9 bulk":    {"[a b c]", "[z a b c]"},
			"right left count 2 obo":     {"[b c]", "[b c z]"},
			"right left count 2 bulk":    {"[b c]", "[b c z]"},
			"right right count 2 obo":    {"[c b]", "[z c b]"},
			"right right exactly 2 bulk": {"[b c]", "[z b c]"},
			"left left exactly 4 obo":    {nullArrayText, "[z]"},
			"left left count 0 obo":      {"ERR count should be greater than 0", "[z]"},
			"left left count 1":          {"ERR syntax error", "[z]"},
		} {
			n := newKeyspace(t)
			n.expect(t, n.session(), "rpush x a b c", "3", "rpush "+to+" z", "1",
				"lmovem x "+to+" "+options, want.moved, "lrange "+to+" 0 -1", want.target)
		}
	}
	overStores(t, func(t *testing.T, n *node) {
		n.expect(t, n.session(), "rpush x a b c", "3", "expire x 100", "1",
			"lmovem x x left left count 3 obo", "[c b a]", "ttl x", "100",
			"set y text", "OK",
			"lmovem x y left left", "WRONGTYPE Operation against a key holding the wrong kind of value",
			"lmovem x y left left exactly 4 obo", nullArrayText, "lrange x 0 -1", "[c b a]")
	})
}

func TestMoveMembersOfASortedSet(t *testing.T) {
	for _, to := range []string{"y", "{x}1"} {
		overStores(t, func(t *testing.T, n *node) {
			n.settings.Events, _ = pubsub.ParseEventClass("EA")
			s := n.session()
			n.expect(t, s, "zadd x 1 a 2 b 3 c 4 d 5 e 6 f", "6", "zadd "+to+" 9 c 4 d", "2")
			for _, step := range []struct {
				line, reply string
				events      int
			}{
				{"zmove x x min", nullArrayText, 0},
				{"zmove x " + to + " byscore 7 8", nullArrayText, 0},
				{"zmove x " + to + " byscore 1 x", "ERR min or max is not a float", 0},
				{"zmove x " + to + " max count 2", "[[f 6] [e 5]]", 2},
				{"zmovemember x " + to + " nx members 3 c b b", "[[b 2]]", 2},
				{"zmovemember x " + to + " members 2 a d xx", "[[d 4]]", 1}, // the destination is unchanged
				{"zmove x " + to + " byscore (0 +inf", "[[a 1] [c 3]]", 3},
			} {
				n.cluster.events()
				n.expect(t, s, step.line, step.reply)
				if events := n.cluster.events(); len(events) != step.events {
					t.Errorf("%s has the events %q, want %d", step.line, events, step.events)
				}
			}
			n.expect(t, s, "exists x", "0", "zrange "+to+" 0 -1 withscores", "[a 1 b 2 c 3 d 4 e 5 f 6]")
		})
	}
}

func TestSizesOfCombinedSets(t *testing.T) {
	n := newKeyspace(t)
	n.expect(t, n.session(), "sadd x a b c", "3", "sadd y c d", "2",
		"sunioncard 3 x y none", "4", "sunioncard 2 x y approx limit 3", "3", "sunioncard 2 x y limit 0", "4",
		"sdiffcard 2 x y", "2", "sdiffcard 2 x y limit 1", "1", "sdiffcard 2 none y", "0",
		"sdiffcard 2 x y approx", "ERR syntax error",
		"sunioncard 3 x y", "ERR Number of keys can't be greater than number of args")
}

func TestMoveReplaces(t *testing.T) {
	n := newKeyspace(t)
	n.expect(t, n.session(), "select 1", "OK", "set x old ex 100", "OK", "select 0", "OK", "rpush x new", "1",
		"move x 1", "0", "move x 1 replace", "1", "exists x", "0",
		"select 1", "OK", "lrange x 0 -1", "[new]", "ttl x", "-1")
}

// A client that needs several elements waits for all of them, and does not hold up the clients behind it.
func TestBlockedMoveOfAnExactCount(t *testing.T) {
	for _, standalone := range []bool{true, false} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			n.cluster.store.SetStandalone(standalone)
			exact, behind, late, pusher := dial(), dial(), dial(), dial()
			exact.wait("blmovem x y left right 0 exactly 3 bulk")
			behind.wait("blpop x 0")
			pusher.do("rpush x a b")
			behind.expect("[x a]")
			late.send("blmovem x y left right 0 count 5 obo")
			late.expect("[b]")
			pusher.do("rpush x c d")
			pusher.do("rpush x e f")
			exact.expect("[c d e]")
			exact.send("blmovem x y left right 1 exactly 2 bulk")
			exact.expect("<nil>")
		})
	}
}

func TestBlockedMoveOfMembers(t *testing.T) {
	waiters(t, func(t *testing.T, _ *node, dial func() *client) {
		first, second, pusher := dial(), dial(), dial()
		first.send("bzmove x x min 0")
		first.expect("<nil>")
		first.wait("bzmove x y max 0 count 2")
		second.wait("bzmove x {x}1 min 0 count 2")
		pusher.do("zadd x 1 a 2 b 3 c")
		first.expect("[[c 3] [b 2]]")
		second.expect("[[a 1]]")
	})
}

// This comparison runs only if KINDRED_REDIS8 names Redis 8.12 or later.
func TestMovesBehaveLikeTheNewestRedis(t *testing.T) {
	described := connectRedis(t, testkit.Redis8.Start(t)).doAll(batchOf("command info zmove"))[0]
	if plain(described).([]any)[0] == nil {
		t.Skip("this Redis has no ZMOVE")
	}
	f := recentFamily{"moves", testkit.Redis8, (*generator).manyMoveWords, nil}
	compareRecent(t, f, "2", engine.DefaultOptions().InlineBytes)
	compareRecent(t, f, "3", 0)
}

func (g *generator) manyMoveWords() []string {
	keys := []string{g.stringKey(), g.stringKey()}
	side := func() string { return g.pick("left", "RIGHT", "left", "right", "left", "right", "up") }
	count := func() string { return g.pick("1", "2", "2", "3", "100", "0", "x") }
	member := func() string { return g.pick("a", "b", "c", "d", "nx") }
	switch g.rng.IntN(12) {
	case 0, 1:
		options := g.maybe(2, g.pick("count", "EXACTLY", "count", "exactly", "all"), count(), g.pick("obo", "BULK"))
		return slices.Concat([]string{"lmovem"}, keys, []string{side(), side()}, options, g.maybe(20, "more"))
	case 2, 3:
		ends := [][]string{{"min"}, {"MAX"}, {"byscore", g.pick("-inf", "(1", "2", "x"), g.pick("+inf", "2", "(3")}}
		return slices.Concat([]string{"zmove"}, keys, ends[g.rng.IntN(3)], g.maybe(2, "count", count()))
	case 4, 5:
		members := []string{"members", g.pick("3", "3", "3", "3", "2", "4", "0"), member(), member(), member()}
		return slices.Concat([]string{"zmovemember"}, keys, g.shuffled(members, g.maybe(3, "nx"), g.maybe(3, "xx")))
	case 6:
		return slices.Concat([]string{g.pick("sunioncard", "sdiffcard"), g.pick("2", "2", "2", "1", "0", "9")}, keys,
			g.shuffled(g.maybe(3, "limit", count()), g.maybe(4, "approx")))
	case 7:
		return []string{g.pick("rpush", "rpush", "sadd"), keys[0], member(), member(), member()}
	case 8, 9:
		return []string{"zadd", keys[0], g.pick("1", "2"), member(), g.pick("2", "3", "inf"), member()}
	case 10:
		return append([]string{g.pick("lrange", "zrange"), keys[0]}, "0", "-1")
	default:
		return []string{"del", keys[0]}
	}
}
