package redis

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
)

// moveLine returns a command that moves, copies, replaces, changes or reads a key that may have a tree.
func (g *generator) moveLine() string {
	key := func() string { return g.pick(" a", " b", " c", " {a}d") }
	n := fmt.Sprint(" ", g.rng.IntN(30))
	return g.pick(
		"rename"+key()+key(), "rename"+key()+key(), "rename"+key()+key(), "renamenx"+key()+key(),
		"copy"+key()+key()+" replace", "copy"+key()+key(), "move"+key()+g.pick(" 0", " 1"), "select"+g.pick(" 0", " 1"),
		repeated("zadd"+key(), "%[1]d m%[1]d", 12), "zadd"+key()+n+n, "zpopmin"+key()+n, "setrange"+key()+" 5000"+n,
		"append"+key()+n, "del"+key(), "expireat"+key()+" 4102444800", g.pick("set"+key()+n, "dbsize", "keys *"),
		"zrange"+key()+" 0 -1 withscores", "getrange"+key()+" 4999 -1", "expiretime"+key(),
	)
}

// A standalone store hands trees from key to key, also between the other commands of a transaction.
func TestMovesBehaveLikeRedis(t *testing.T) {
	testkit.NeedRedis(t)
	o := engine.DefaultOptions()
	o.InlineBytes, o.Shards = 0, 4
	n := newKeyspaceOver(t, o)
	n.cluster.store.SetStandalone(true)
	g := newGenerator(testkit.Seed, nil)
	d := &differential{t: t, redis: startRedis(t), node: n, session: n.session()}
	d.name = fmt.Sprint("seed ", testkit.Seed)
	for range testkit.Rounds(3000, 100_000) {
		lines := make([]string, 1+g.rng.IntN(8))
		for i := range lines {
			lines[i] = g.moveLine()
		}
		d.compareTransaction(batchOf(lines...))
	}
}
