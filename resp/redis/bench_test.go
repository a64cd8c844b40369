package redis

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
)

// instantCluster answers every command with the same bytes, so that only dispatch is measured.
type instantCluster struct{ fakeCluster }

func (c *instantCluster) Execute(batch []*cluster.Command, _ func()) bool {
	for _, cmd := range batch {
		if cmd.LastKey == cmd.FirstKey {
			cmd.Reply = append(cmd.Reply, "*1\r\n+OK\r\n"...)
			continue
		}
		cmd.Reply = append(cmd.Reply, "+OK\r\n"...)
	}
	return true
}

func BenchmarkServe(b *testing.B) {
	for _, c := range []struct {
		name  string
		lines []string
	}{
		{"get", []string{"t.get key:000000000001"}}, {"set", []string{"t.set key:000000000001 value"}},
		{"ping", []string{"ping"}},
		{"mget10", []string{"t.mget a b c d e f g h i j"}}, {"unknown", []string{"nope"}},
	} {
		for _, depth := range []int{1, 16, 128} {
			b.Run(fmt.Sprintf("%s/depth=%d", c.name, depth), func(b *testing.B) {
				n := newNode(b)
				n.Cluster = &instantCluster{fakeCluster{store: n.cluster.store, monitor: n.cluster.monitor}}
				s := n.session()
				var batch [][][]byte
				for range depth {
					batch = append(batch, batchOf(c.lines...)...)
				}
				finished := make(chan struct{}, 1)
				done := func() { finished <- struct{}{} }
				b.ReportAllocs()
				for b.Loop() {
					if s.Out.Buf = s.Out.Buf[:0]; !n.Serve(s, batch, done) {
						<-finished
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*depth), "ns/command")
			})
		}
	}
}

// BenchmarkRun measures a command at its coordinator.
func BenchmarkRun(b *testing.B) {
	n := newNode(b)
	n.run(n.session(), "t.set a 1")
	c := &cluster.Command{
		Args: batchOf("t.get a")[0], FirstKey: 1, LastKey: 1, KeyStep: 1, Proto: 2, Mode: cluster.Read,
	}
	b.ReportAllocs()
	for b.Loop() {
		c.Reply = c.Reply[:0]
		if err := n.cluster.store.View(fakeTask{n.Handler.Handler, c}); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkInPlace measures pipelines of 16 commands on the small keys of a standalone store on disk, without sockets.
// An @ is the number of a key, and a # is one that changes.
func BenchmarkInPlace(b *testing.B) {
	const keys, depth = 1024, 16
	repeat := func(n int, words string) (all string) {
		for i := range n {
			all += " " + strings.ReplaceAll(words, "#", strconv.Itoa(i))
		}
		return all
	}
	hash, list := "hset k@"+repeat(40, "field-# some-value-#"), "rpush k@"+repeat(60, "item-#")
	zset, sketch := "zadd k@"+repeat(60, "# member-#"), "pfadd k@"+repeat(200, "visitor-#")
	for _, c := range []struct{ setup, line string }{
		{"set k@ 1", "set k@ #"}, {"set k@ 1", "setex k@ # #"}, {"incr k@", "incr k@"}, {sketch, "pfcount k@"},
		{hash, "hget k@ field-5"}, {hash, "hset k@ field-5 #"}, {hash, "hgetall k@"},
		{list, "lrange k@ 0 9"}, {list, "lmove k@ k@ left right"},
		{zset, "zadd k@ # member-7"}, {zset, "zrange k@ 0 9"},
	} {
		b.Run(strings.Fields(c.line)[0], func(b *testing.B) {
			o := engine.DefaultOptions()
			o.Dir, o.Shards = b.TempDir(), 1
			n := newKeyspaceOver(b, o)
			n.settings.Meters.RequestLargerThan = 1 << 20
			n.cluster.store.SetStandalone(true)
			n.cluster.store.SetCacheBytes(1 << 30)
			s := n.session()
			var commands [][][]byte
			for i := range 4 * keys {
				fill := strings.NewReplacer("@", strconv.Itoa(i%keys), "#", strconv.Itoa(10_000+i))
				if i < keys {
					n.run(s, fill.Replace(c.setup))
				}
				commands = append(commands, batchOf(fill.Replace(c.line))...)
			}
			b.ReportAllocs()
			for i, done := 0, func() {}; b.Loop(); i = (i + depth) % len(commands) {
				s.Out.Buf = s.Out.Buf[:0]
				n.Serve(s, commands[i:i+depth], done)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*depth), "ns/command")
		})
	}
}
