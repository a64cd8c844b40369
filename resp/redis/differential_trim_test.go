package redis

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
)

// trimLines returns commands that fill, trim or read a list, a sorted set or a stream. id is the stream's last ID.
func (g *generator) trimLines(id *int) []string {
	some := func() int { return g.rng.IntN([]int{4, 40, 400}[g.rng.IntN(3)]) }
	n, m := some(), some()
	add := func(options string) string {
		*id++
		return fmt.Sprint("xadd x", options, " ", *id, " f ", *id)
	}
	switch g.rng.IntN(4) {
	case 0:
		return []string{
			repeated(g.pick("lpush", "rpush")+" l", fmt.Sprint(m, ":%d"), 1+some()),
			g.pick(fmt.Sprint("ltrim l ", n, " ", n+m), fmt.Sprint("ltrim l ", -1-n, " -1"), fmt.Sprint("lpop l ", n),
				fmt.Sprint("rpop l ", n)),
			g.pick("lpush l a b", "rpush l c d", "lrange l 0 -1"),
		}
	case 1:
		return []string{
			repeated("zadd z", "%[1]d "+g.pick("a", "b")+"%[1]d", 1+some()), fmt.Sprint("zincrby z 1 a", n),
			g.pick(fmt.Sprint("zremrangebyrank z ", n, " ", -1-m), fmt.Sprint("zremrangebyscore z (", n, " ", 400-m)),
			"zrange z 0 -1 withscores",
		}
	case 2:
		var lines []string
		for range some() / 4 {
			lines = append(lines, add(""))
		}
		return append(lines, "xgroup create x g 0 mkstream", "xreadgroup group g c count 9 streams x >")
	default:
		limit := g.pick(fmt.Sprint(" maxlen ", n), fmt.Sprint(" minid ", max(0, *id-n)))
		return []string{
			g.pick("xtrim x"+limit, add(limit)), "xrange x - +", "xpending x g", fmt.Sprint("xack x g ", max(0, *id-m)),
			"expireat" + g.pick(" l", " z", " x") + " 4102444800",
		}
	}
}

// A trim that takes most of a tree restates the rest, also between the other commands of a transaction.
func TestTrimsBehaveLikeRedis(t *testing.T) {
	testkit.NeedRedis(t)
	o := engine.DefaultOptions()
	o.InlineBytes = 256
	n := newKeyspaceOver(t, o)
	g, id := newGenerator(testkit.Seed, nil), 0
	d := &differential{t: t, redis: startRedis(t), node: n, session: n.session()}
	d.name = fmt.Sprint("seed ", testkit.Seed)
	for range testkit.Rounds(600, 20_000) {
		lines := []string{"expiretime l", "expiretime z", "expiretime x"}
		for range 1 + g.rng.IntN(4) {
			lines = append(lines, g.trimLines(&id)...)
		}
		d.compareTransaction(batchOf(lines...))
	}
}

// The index of a sorted set gets the changes of a large command in another order than its members.
func TestLargeChangesOfSortedSetsBehaveLikeRedis(t *testing.T) {
	testkit.NeedRedis(t)
	n := newKeyspace(t)
	d := &differential{t: t, redis: startRedis(t), node: n, session: n.session()}
	for _, change := range []string{
		repeated("zadd z", "%[1]d m%[1]d", 3000), repeated("zadd z", "-%[1]d m%[1]d", 2000),
		"zremrangebyrank z 500 2000", "zunionstore z 2 z z", "zpopmax z 1100",
	} {
		d.compareTransaction(batchOf(change))
		d.compareTransaction(batchOf("zrange z 0 -1 withscores"))
	}
}
