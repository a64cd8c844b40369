package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/data"
)

// sortWords avoids what Redis leaves unspecified: the order of an unsorted set, and of elements with equal weights.
func (g *generator) sortWords() []string {
	k := g.pick("numbers", "numbers", "nothing", "words", "a", "h")
	switch g.rng.IntN(8) {
	case 0, 1:
		return []string{
			g.pick("sadd", "srem"), "numbers", fmt.Sprint(g.rng.IntN(40)), g.pick("-1.5", "0x10", "1e2", " 7", "3"),
		}
	case 2:
		// Redis compares words up to a zero byte
		return []string{"sadd", "words", strings.ReplaceAll(g.value(), "\x00", "z")}
	case 3:
		return []string{"set", "weight:" + fmt.Sprint(g.rng.IntN(40)), g.pick(g.finite(), g.int(), g.value())}
	case 4:
		return []string{"hset", "field:" + fmt.Sprint(g.rng.IntN(40)), "f", g.pick(g.finite(), g.int())}
	}
	out := []string{g.pick("sort", "sort", "sort_ro"), k}
	if k == "words" || k == "numbers" && g.rng.IntN(4) == 0 {
		out = append(out, "alpha")
	} else if g.rng.IntN(2) == 0 {
		out = append(out, "by", g.pick("weight:*", "field:*->f", "nothing:*", "weight:*->f"))
	}
	others := []string{
		"asc", "desc", "limit 0 5", "limit 2 10", "limit -1 -1", "limit 3 x", "get #", "get weight:*", "get field:*->f",
		"get field:*->", "get nowhere",
	}
	if slices.Contains(out, "alpha") { // of numbers Redis 7.0 may fail, see alike
		others = append(others, "store {sorted}", "store h2")
	}
	return append(out, g.options(others...)...)
}

func TestSort(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "rpush l 3 1 2 10", "zadd z 3 a 1 b 2 c", "sadd s x y", "mset w_1 30 w_2 20 w_3 10 w_a 1",
		"hset h_1 f one", "hset h_10 f ten", "set str v")
	n.expect(t, s,
		"sort l", "[1 2 3 10]", "sort l desc", "[10 3 2 1]", "sort l alpha", "[1 10 2 3]",
		"sort l by w_*", "[10 3 2 1]",
		"sort l by nosort", "[3 1 2 10]", "sort l by nosort limit 1 2",
		"[1 2]", "sort z by nosort", "[b c a]", "sort z by nosort desc limit 0 2", "[a c]",
		"sort z by nosort store to", "3", "lrange to 0 -1", "[b c a]",
		"sort l by nosort desc", "[10 2 1 3]", "sort l by nosort desc limit 1 2",
		"[2 1]", "sort l by nosort by w_*", "[3 1 2 10]",
		"sort z", data.ErrNotSortable, "sort z alpha desc", "[c b a]", "sort l get # get h_*->f limit 0 2",
		"[1 one 2 {}]", "sort l get h_*", "[{} {} {} {}]",
		"sort l get nothing limit 0 1",
		"[{}]", "sort str", command.ErrWrongType, "sort nothing", "[]", "sort l by w_* alpha", "[10 3 2 1]",
		"sort l get h_*->f store to", "4", "lrange to 0 -1", "[one   ten]", "sort l limit 1 2 store to",
		"2", "lrange to 0 -1", "[2 3]",
		"sort nothing store to", "0", "exists to", "0", "sort_ro l store to", command.ErrSyntax,
		"sort l nope", command.ErrSyntax, "sort l limit 1", command.ErrSyntax,
		"sort l limit x 1", command.ErrNotInteger, "sort l by", command.ErrSyntax, "sort s by nosort store to",
		"2", "lrange to 0 -1", "[x y]",
		"sort l limit -5 2", "[1 2]", "sort l limit 9 2", "[]", "sort l limit 2 -1", "[3 10]", "sort l store l", "4",
		"lrange l 0 -1", "[1 2 3 10]",
	)
}
