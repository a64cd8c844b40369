package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
)

// recentFamily is a set of commands that Redis 7 lacks, and the server that is their oracle.
type recentFamily struct {
	name   string
	server testkit.Server
	words  func(*generator) []string
	// normalizer, unless nil, makes a function that takes out of replies what two servers cannot have alike.
	normalizer func() func(args [][]byte, reply any) any
}

// recentCommands is how many commands of each family are compared, in each protocol version.
const recentCommands = 2_000

// TestRecentCommandsBehaveLikeTheirServers sends the same random commands to a node and to Redis 8 or Valkey, and
// compares replies and keyspace events.
func TestRecentCommandsBehaveLikeTheirServers(t *testing.T) {
	for _, f := range []recentFamily{
		{"strings", testkit.Redis8, (*generator).conditionalWords, nil},
		{"strings", testkit.Valkey, (*generator).valkeyStringWords, nil},
		{"counters", testkit.Redis8, (*generator).incrExWords, nil},
		{"hashes", testkit.Redis8, (*generator).fieldExWords, nil},
		{"hashes", testkit.Valkey, (*generator).valkeyHashWords, nil},
		{"bitmaps", testkit.Redis8, (*generator).bitOpWords, nil},
		{"sorted sets", testkit.Redis8, (*generator).aggregateWords, nil},
		{"scans", testkit.Valkey, (*generator).noScoresWords, stateless(inAnyOrder)},
		{"polygons", testkit.Valkey, (*generator).polygonWords, nil},
		{"groups", testkit.Redis8, (*generator).referenceWords, stateless(withoutIdleTimes)},
		{"counters of groups", testkit.Redis8, (*generator).lagWords, nil},
		{"producers", testkit.Redis8, (*generator).producerWords, func() func([][]byte, any) any {
			return new(automaticIDs).number
		}},
	} {
		t.Run(fmt.Sprint(f.name, " of ", f.server), func(t *testing.T) {
			t.Parallel()
			compareRecent(t, f, "2", engine.DefaultOptions().InlineBytes)
			compareRecent(t, f, "3", 0)
		})
	}
}

func stateless(normalize func(any) any) func() func([][]byte, any) any {
	return func() func([][]byte, any) any {
		return func(_ [][]byte, reply any) any { return normalize(reply) }
	}
}

// inAnyOrder sorts the elements of a scan with NOSCORES, which alike would take for pairs.
func inAnyOrder(reply any) any {
	if list, ok := reply.([]any); ok {
		elements := list[1].([]any)
		if !slices.ContainsFunc(elements, func(e any) bool { return strings.ContainsAny(e.(string), "0123456789") }) {
			return []any{list[0], sorted(elements)}
		}
	}
	return reply
}

func compareRecent(t *testing.T, f recentFamily, proto string, inlineBytes int) {
	o := engine.DefaultOptions()
	o.InlineBytes = inlineBytes
	n := newKeyspaceOver(t, o)
	n.settings.Events, _ = pubsub.ParseEventClass("KEA")
	seed := testkit.Seed + uint64(proto[0])
	d := &differential{
		t: t, redis: connectRedis(t, f.server.Start(t, "--notify-keyspace-events", "EA")), node: n,
		session: n.session(), generator: newGenerator(seed, nil), name: fmt.Sprintf("seed %d, RESP%s", seed, proto),
	}
	heard := d.redis.again()
	heard.doAll(batchOf("psubscribe __keyevent@*", "subscribe turn"))
	d.compare(batchOf("hello " + proto))
	if f.normalizer != nil {
		d.ours, d.theirs = f.normalizer(), f.normalizer()
	}
	for range recentCommands {
		var args [][]byte
		for _, word := range f.words(d.generator) {
			args = append(args, []byte(word))
		}
		d.compare([][][]byte{args})
		d.redis.do([]byte("publish"), []byte("turn"), nil)
		if ours, theirs := n.cluster.events(), heard.events(); !slices.Equal(ours, theirs) {
			t.Fatalf("%s, after\n%sours   %q\ntheirs %q", d.name, d.recent(), ours, theirs)
		}
	}
}

// futureTTL is an option with a time that no test reaches, or with one that is invalid.
func (g *generator) futureTTL() []string {
	unit := g.pick("ex", "px", "exat", "pxat")
	for {
		if time := g.time(unit); time != "1" {
			return []string{g.caseOf(unit), time}
		}
	}
}

// maybe is the words one time in n, and otherwise nothing.
func (g *generator) maybe(n int, words ...string) []string {
	if g.rng.IntN(n) == 0 {
		return words
	}
	return nil
}

// shuffled joins groups of words in random order.
func (g *generator) shuffled(groups ...[]string) []string {
	g.rng.Shuffle(len(groups), func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
	return slices.Concat(groups...)
}

// probeWords look at a key, remove it, or give it another type.
func (g *generator) probeWords(k string) []string {
	if g.rng.IntN(12) == 0 {
		return []string{"rpush", k, "x"}
	}
	return []string{g.pick("get", "get", "pexpiretime", "pexpiretime", "del"), k}
}

func (g *generator) stringKey() string { return g.pick("a", "b", "{a}1", "{a}2") }

func (g *generator) fewValues() string { return g.pick("3", "3", "", "abc") }

// digestOfThree is what Redis answers to DIGEST for the value "3".
const digestOfThree = "7324dc1e7e9474f0"

// comparison is a valid condition on a value.
func (g *generator) comparison() []string {
	if g.rng.IntN(2) == 0 {
		return []string{g.pick("ifeq", "IFNE"), g.fewValues()}
	}
	return []string{g.pick("IFDEQ", "ifdne"), g.pick(digestOfThree, strings.ToUpper(digestOfThree), "zzzzzzzzzzzzzzzz")}
}

func (g *generator) conditionalWords() []string {
	k := g.stringKey()
	switch g.rng.IntN(12) {
	case 0, 1, 2, 3:
		options := g.shuffled(g.comparison(), g.maybe(8, g.comparison()...), g.maybe(3, "get"),
			g.maybe(3, g.futureTTL()...), g.maybe(4, "keepttl"))
		return slices.Concat([]string{"set", k, g.fewValues()}, g.maybe(12, g.pick("nx", "xx")), options)
	case 4:
		return slices.Concat([]string{"delex", k}, g.maybe(8, "nope"), g.comparison()[:2-g.rng.IntN(10)/9])
	case 5:
		return append([]string{g.pick("delex", "digest", "digest"), k}, g.maybe(4, g.pick("ifdeq", "nope"), "1")...)
	case 6:
		return []string{g.pick("incrby", "append"), k, g.pick("3", strings.Repeat("long", g.rng.IntN(400)))}
	case 7, 8:
		words := []string{"msetex", g.pick("2", "2", "2", "2", "1", "3", "0", "x"), k, "3", g.stringKey(), g.value()}
		return append(words, g.shuffled(g.options("nx", "xx", "keepttl", "get"), g.maybe(2, g.futureTTL()...))...)
	default:
		return g.probeWords(k)
	}
}

func (g *generator) valkeyStringWords() []string {
	k := g.stringKey()
	switch g.rng.IntN(8) {
	case 0, 1:
		options := g.shuffled([]string{"ifeq", g.fewValues()}, g.maybe(3, "get"), g.maybe(8, g.pick("nx", "xx")),
			g.maybe(3, "ex", "5000"), g.maybe(4, "keepttl"))
		return append([]string{"set", k, g.fewValues()}, options...)
	case 2:
		return []string{"delifeq", k, g.fewValues()}
	case 3, 4:
		return append([]string{"msetex", "2", k, "3", g.stringKey(), ""}, g.options("nx", "xx", "keepttl")...)
	default:
		return g.probeWords(k)
	}
}

func (g *generator) incrExWords() []string {
	k := g.pick("a", "b")
	by, number := "byint", g.int
	switch g.rng.IntN(8) {
	case 0:
		return []string{"set", k, g.pick(g.int(), g.int(), g.float())}
	case 1, 2:
		return g.probeWords(k)
	case 3, 4:
		by, number = "byfloat", func() string { return g.pick(g.float(), g.int()) }
	}
	return append([]string{"increx", k}, g.shuffled(
		append([]string{by, number()}[:2*min(1, g.rng.IntN(6))], g.maybe(30, "byint", "1")...),
		g.maybe(2, "lbound", number()), g.maybe(2, "UBOUND", number()), g.maybe(2, "saturate"),
		g.maybe(3, g.futureTTL()...), g.maybe(20, "pxat", "1"), g.maybe(8, "persist"), g.maybe(8, "enx"),
	)...)
}

// fieldList is FIELDS with some fields, and with their values if asked for.
func (g *generator) fieldList(values bool) []string {
	n := 1 + g.rng.IntN(3)
	words := []string{g.caseOf("fields"), fmt.Sprint(n)}
	for range n {
		words = append(words, g.pick("f1", "f2", "f3", "f4", ""))
		if values {
			words = append(words, g.value())
		}
	}
	return words
}

// fieldProbeWords look at a hash, count in it, remove it, or give the key another type.
func (g *generator) fieldProbeWords(k string) []string {
	switch g.rng.IntN(12) {
	case 0:
		return []string{g.pick("del", "del", "del", "incr"), k}
	case 1, 2:
		return []string{"hincrby", k, g.pick("f1", "f2"), "1"}
	case 3, 4, 5:
		return []string{"hgetall", k}
	default:
		return append([]string{"hpexpiretime", k}, g.fieldList(false)...)
	}
}

func (g *generator) fieldExWords() []string {
	k, name := g.pick("h", "i"), g.pick("hsetex", "hsetex", "hgetex", "hgetdel", "hexpire", "", "")
	if name == "" {
		return g.fieldProbeWords(k)
	}
	fields := g.fieldList(name == "hsetex")
	if name == "hexpire" {
		g.times++
		seconds := fmt.Sprint(1000 * (1 + g.times*7919%100_003)) // far from each other, for GT and LT
		return append([]string{name, k, seconds}, g.shuffled(fields, g.maybe(2, g.pick("nx", "xx", "gt", "lt")))...)
	}
	if g.rng.IntN(20) == 0 {
		fields[1] = g.count()
	}
	if name == "hgetdel" {
		return slices.Concat([]string{name, k}, g.maybe(20, "nope"), fields)
	}
	unit := g.pick("ex", "px", "exat", "pxat")
	return append([]string{name, k}, g.shuffled(
		fields, g.maybe(2, unit, g.time(unit)), g.maybe(3, g.pick("keepttl", "persist")),
		g.maybe(4, g.pick("fnx", "FXX")), g.maybe(30, g.pick("fnx", "ex", "fields")),
	)...)
}

// valkeyHashWords are valid commands only. Where the two servers word an error differently, the text is that of Redis.
func (g *generator) valkeyHashWords() []string {
	k := g.pick("h", "i")
	switch g.rng.IntN(6) {
	case 0, 1:
		options := g.shuffled(g.maybe(2, g.pick("nx", "xx")), g.maybe(3, g.pick("fnx", "fxx")),
			[][]string{nil, {"ex", "5000"}, {"keepttl"}}[g.rng.IntN(3)])
		return slices.Concat([]string{"hsetex", k}, options, g.fieldList(true))
	case 2:
		option := [][]string{nil, {"px", "7000000"}, {"persist"}}[g.rng.IntN(3)]
		return slices.Concat([]string{"hgetex", k}, option, g.fieldList(false))
	case 3:
		return append([]string{"hgetdel", k}, g.fieldList(false)...)
	default:
		return g.fieldProbeWords(k)
	}
}

func (g *generator) bitOpWords() []string {
	switch g.rng.IntN(8) {
	case 6:
		part := g.bitRange()
		if len(part) == 1 { // only Valkey accepts that
			part = nil
		}
		return append([]string{"bitcount", g.stringKey()}, part...)
	case 7:
		return append([]string{"bitpos", g.stringKey(), g.bitValue()}, g.bitRange()...)
	case 0, 1:
		return []string{"set", g.stringKey(), g.value()}
	case 2, 3:
		words := []string{"bitop", g.pick("diff", "DIFF1", "andor", "one", "not", "xor", "and", "or", "diff2")}
		for range 2 + g.rng.IntN(4) {
			words = append(words, g.stringKey())
		}
		return words
	default:
		return g.probeWords(g.stringKey())
	}
}

func (g *generator) aggregateWords() []string {
	k := g.stringKey()
	options := g.shuffled(g.maybe(2, "weights", g.pick("2", "0", "-1.5", "inf"), g.pick("3", "-inf", "0.5")),
		[]string{"aggregate", g.caseOf("count")}, g.maybe(6, "aggregate", g.pick("min", "sum")))
	switch g.rng.IntN(12) {
	case 0, 1, 2, 3:
		return []string{"zadd", k, g.pick("1", "-7", "0", "2.5", "inf"), g.pick("a", "b", "c", "d")}
	case 4:
		return []string{"sadd", k, g.pick("a", "b", "e")}
	case 5:
		return []string{"del", k}
	case 6:
		return append([]string{g.pick("zunionstore", "zinterstore"), g.stringKey(), "2", k, g.stringKey()}, options...)
	default:
		return append([]string{g.pick("zunion", "zinter", "zdiff"), "2", k, g.stringKey(), "withscores"}, options...)
	}
}

func (g *generator) noScoresWords() []string {
	switch g.rng.IntN(6) {
	case 0:
		return []string{"zadd", "z", fmt.Sprint(g.rng.IntN(9)), g.pick("a", "ab", "c", "d")}
	case 1:
		return []string{"hset", "h", "f", "v"}
	case 2:
		return []string{"hscan", "h", "0", "noscores"}
	default:
		return append([]string{"zscan", "z", "0", "count", "100"}, g.options("noscores", "novalues", "match a*")...)
	}
}

func (g *generator) polygonWords() []string {
	spread := []float64{0.01, 1, 1, 40}[g.rng.IntN(4)]
	position := func() []string {
		return []string{fmt.Sprint(8 + spread*(2*g.rng.Float64()-1)), fmt.Sprint(40 + spread*(2*g.rng.Float64()-1))}
	}
	if g.rng.IntN(3) == 0 {
		return slices.Concat([]string{"geoadd", "g"}, position(), []string{fmt.Sprint("m", g.rng.IntN(60))})
	}
	n := 3 + g.rng.IntN(4)
	polygon := []string{g.caseOf("bypolygon"), fmt.Sprint(n)}
	for range n {
		polygon = append(polygon, position()...)
	}
	if g.rng.IntN(12) == 0 {
		polygon[1+g.rng.IntN(3)] = g.pick("x", "2", "200", "-1", "99999999999")
	}
	options := g.shuffled(polygon, g.options("asc", "desc", "count 3", "withdist", "withhash"),
		g.maybe(30, "fromlonlat", "8", "40"), g.maybe(30, "byradius", "1", "km"))
	if g.rng.IntN(5) == 0 {
		return append([]string{"geosearchstore", g.pick("{g}1", "other"), "g"}, options...)
	}
	return append([]string{"geosearch", g.pick("g", "g", "g", "other", "{g}1", "nothing")}, options...)
}
