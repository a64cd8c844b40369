package redis

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// recentStreamID is one of the latest IDs that referenceWords has given to XADD, or an invalid one.
func (g *generator) recentStreamID() string {
	if g.rng.IntN(60) == 0 {
		return "x"
	}
	return fmt.Sprint(max(1, g.ids+1-g.rng.IntN(9)))
}

func (g *generator) idList() []string {
	n := 1 + g.rng.IntN(4)
	words := []string{g.caseOf("ids"), fmt.Sprint(n)}
	for range n {
		words = append(words, g.recentStreamID())
	}
	if g.rng.IntN(20) == 0 {
		words[1] = g.pick("0", "x", "1", "9")
	}
	return words
}

func (g *generator) policy() []string {
	return slices.Concat(g.maybe(40, "keepref"), []string{g.pick("keepref", "DELREF", "acked", "acked")})
}

// referenceWords delete, trim, release and claim entries of a short stream that two groups read.
func (g *generator) referenceWords() []string {
	group, consumer := g.pick("g", "g", "h"), g.pick("c", "d", "")
	switch g.rng.IntN(24) {
	case 0, 1, 2, 3, 4:
		g.ids++
		trim := g.maybe(3, g.shuffled(g.policy(), []string{"maxlen", g.pick("3", "8")})...)
		return slices.Concat([]string{"xadd", "x"}, trim, []string{fmt.Sprint(g.ids), "f", "v"})
	case 5:
		how := []string{"maxlen", g.pick("2", "5", "9")}
		if g.rng.IntN(2) == 0 {
			how = []string{"minid", g.recentStreamID()}
		}
		return append([]string{"xtrim", "x"}, g.shuffled(g.policy(), how)...)
	case 6, 7:
		return append([]string{"xdelex", "x"}, g.shuffled(g.policy(), g.idList())...)
	case 8, 9, 10:
		return append([]string{"xackdel", "x", group}, g.shuffled(g.policy(), g.idList())...)
	case 11, 12, 13:
		options := g.shuffled(g.idList(), g.maybe(4, "force"), g.maybe(5, "retrycount", g.pick("0", "7", "-1")))
		return append([]string{"xnack", "x", group, g.pick("silent", "FAIL", "fail", "fatal")}, options...)
	case 14, 15, 16:
		options := g.shuffled(g.maybe(2, "count", g.pick("1", "2", "3")), g.maybe(6, "noack"),
			g.maybe(2, "claim", g.pick("1000000000", "1000000000", "9000000000000", "-1")))
		from := []string{"streams", "x", g.pick(">", ">", ">", "0")}
		return slices.Concat([]string{"xreadgroup", "group", group, consumer}, options, from)
	case 17: // distinct delivery times, so that they determine the order of claims
		g.times++
		return []string{
			"xclaim", "x", group, consumer, g.pick("0", "1000000000"), g.recentStreamID(),
			"time", fmt.Sprint(1 + g.times*7919%100_003),
		}
	case 18:
		return []string{"xgroup", "create", "x", group, g.pick("0", "$"), "mkstream"}
	case 19:
		return g.groupUpkeepWords(group, consumer)
	case 20:
		return []string{"xrange", "x", "-", "+"}
	case 21:
		return []string{"xpending", "x", group}
	default:
		return slices.Concat([]string{"xpending", "x", group}, g.maybe(3, "idle", "1000000000"),
			[]string{"-", "+", "100"}, g.maybe(3, consumer))
	}
}

func (g *generator) groupUpkeepWords(group, consumer string) []string {
	switch g.rng.IntN(8) {
	case 0:
		return []string{"xgroup", "destroy", "x", group}
	case 1:
		return []string{"del", "x"}
	case 2, 3:
		return []string{"xgroup", "delconsumer", "x", group, consumer}
	default:
		return []string{"xack", "x", group, g.recentStreamID(), g.recentStreamID()}
	}
}

// producerWords send messages of idempotent producers again and again, to streams that remember few.
func (g *generator) producerWords() []string {
	k, producer, iid := g.pick("x", "x", "y"), g.pick("p", "p", "pq", "q", ""), g.pick("1", "2", "3", "4", "q1", "")
	switch g.rng.IntN(20) {
	case 0:
		return append([]string{"xcfgset", k}, g.options("idmp-maxsize 1", "idmp-maxsize 3", "idmp-maxsize 3",
			"IDMP-DURATION 5000", "idmp-maxsize 0", "idmp-duration 86401", "idmp-duration x")...)
	case 1:
		return [][]string{{"del", k}, {"copy", "x", "y", "replace"}, {"xlen", k}, {"xlen", k}}[g.rng.IntN(4)]
	case 2, 3, 4, 5:
		fields := g.shuffled([]string{"a", g.pick("1", "2")}, g.maybe(2, "b", ""), g.maybe(4, "a", "1"))
		return slices.Concat([]string{"xadd", k, "idmpauto", producer, "*"}, fields)
	default:
		options := g.shuffled([]string{"idmp", producer, iid}, g.maybe(8, "maxlen", "2"), g.maybe(8, "nomkstream"),
			g.maybe(40, "idmpauto", "p"))
		id := "*"
		if g.rng.IntN(30) == 0 {
			id = g.pick("5-1", "5-*")
		}
		return slices.Concat([]string{"xadd", k}, options, []string{id, "f", "v"})
	}
}

// withoutIdleTimes keeps of the idle time of a pending or claimed entry only whether the entry has been released.
func withoutIdleTimes(v any) any {
	switch v := v.(type) {
	case replyMap:
		out := replyMap{}
		for name, value := range v {
			out[name] = withoutIdleTimes(value)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = withoutIdleTimes(v[i])
		}
		if len(out) == 4 && isStreamID(out[0]) {
			if idle, ok := out[2].(int64); ok {
				out[2] = min(idle, 0)
			}
		}
		return out
	default:
		return v
	}
}

var streamIDPattern = regexp.MustCompile(`^\d+-\d+$`)

func isStreamID(v any) bool {
	text, ok := v.(string)
	return ok && streamIDPattern.MatchString(text)
}

// automaticIDs numbers the IDs that one server has given to each key, so that repeats can be compared.
type automaticIDs struct {
	numbers map[string]map[any]int
	count   int
}

func (a *automaticIDs) number(args [][]byte, reply any) any {
	if a.numbers == nil {
		a.numbers = map[string]map[any]int{}
	}
	switch name, key := string(args[0]), string(args[1]); {
	case name == "del":
		delete(a.numbers, key)
	case name == "copy" && reply == int64(1):
		a.numbers[string(args[2])] = maps.Clone(a.numbers[key])
	case isStreamID(reply):
		if a.numbers[key] == nil {
			a.numbers[key] = map[any]int{}
		}
		if a.numbers[key][reply] == 0 {
			a.count++
			a.numbers[key][reply] = a.count
		}
		return a.numbers[key][reply]
	}
	return reply
}
