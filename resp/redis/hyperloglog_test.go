package redis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/data"
)

func (g *generator) sketchWords() []string {
	key := func() string { return g.pick("p", "{p}1", "{p}2", "q", "r", "s", "nothing") }
	k := key()
	switch g.rng.IntN(8) {
	case 0, 1, 2:
		out := []string{"pfadd", k}
		for range g.rng.IntN(6) * g.rng.IntN(40) {
			out = append(out, g.pick(g.value(), fmt.Sprint(g.rng.IntN(100_000))))
		}
		return out
	case 3, 4:
		return []string{"pfcount", k, key(), key()}[:2+g.rng.IntN(3)]
	case 5:
		return []string{"pfmerge", k, key(), key()}[:2+g.rng.IntN(3)]
	case 6:
		// Only of a small one: Redis converts from sparse to dense a little earlier, when its runs are not maximal.
		if g.rng.IntN(2) == 0 {
			return []string{g.pick("pfadd", "pfadd", "pfadd", "del"), "few", fmt.Sprint(g.rng.IntN(100))}
		}
		return []string{"pfdebug", g.pick("encoding", "todense", "nope"), "few"}
	default:
		return []string{g.pick("del", "type", "ttl"), k}
	}
}

// TestSketchesAreThoseOfRedis has Redis read what we write, and the other way round.
func TestSketchesAreThoseOfRedis(t *testing.T) {
	redis := startRedis(t)
	n := newKeyspace(t)
	s := n.session()
	rng := rand.New(rand.NewPCG(1, 2))
	total := 0
	for _, size := range []int{0, 1, 10, 100, 1000, 3000, 20_000} {
		args := [][]byte{[]byte("pfadd"), []byte("k")}
		for range size {
			total++
			args = append(args, fmt.Appendf(nil, "%x", rng.Uint64()>>(total%64)))
		}
		if theirs, ours := redis.do(args...), n.reply(t, s, [][][]byte{args}); theirs != ours {
			t.Fatalf("PFADD of %d: ours %v, theirs %v", size, ours, theirs)
		}
		get, count := [][]byte{[]byte("get"), []byte("k")}, [][]byte{[]byte("pfcount"), []byte("k")}
		theirs, ours := redis.do(get...).(string), n.reply(t, s, [][][]byte{get}).(string)
		a, err := kind.HLLRanks([]byte(theirs))
		if err != nil {
			t.Fatal(err)
		}
		b, _ := kind.HLLRanks([]byte(ours))
		if !slices.Equal(a, b) || kind.IsDenseHLL([]byte(theirs)) != kind.IsDenseHLL([]byte(ours)) {
			t.Fatalf("after %d elements the registers or encodings differ", total)
		}
		redis.do([]byte("set"), []byte("copy"), []byte(ours))
		read := redis.do([]byte("pfcount"), []byte("copy"))
		if theirs, ours := redis.do(count...), n.reply(t, s, [][][]byte{count}); theirs != ours || read != ours {
			t.Fatalf("PFCOUNT after %d elements: ours %v, theirs %v and of ours %v", total, ours, theirs, read)
		}
	}
}

// A few elements are written as a patch. The sketch comes from Redis, with a cached count that they must invalidate.
func TestPatchedSketchesAreThoseOfRedis(t *testing.T) {
	redis := startRedis(t)
	n := newKeyspace(t)
	s := n.session()
	do := func(line string) any { return redis.do(batchOf(line)[0]...) }
	do("pfadd k" + manyWords("pfadd", 20_000, 1))
	do("pfcount k")
	n.reply(t, s, [][][]byte{append(batchOf("psetex k 1000000")[0], []byte(do("get k").(string)))})
	for i := range 1500 {
		line := fmt.Sprint("pfadd k a", i%1000, manyWords("pfadd", i%8, 6+i%1000/100))
		if theirs, ours := do(line), n.reply(t, s, batchOf(line)); theirs != ours {
			t.Fatalf("%s: ours %v, theirs %v", line, ours, theirs)
		}
	}
	if n.reply(t, s, batchOf("get k")) != do("get k") || n.reply(t, s, batchOf("pttl k")).(int64) <= 0 {
		t.Error("the sketches differ, or the deadline is gone")
	}
}

func TestSketchErrors(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "sadd set x", "set text HYLL", "set corrupt HYLLXYZ", "pfadd sparse a b")
	n.reply(t, s, [][][]byte{
		{[]byte("set"), []byte("corrupt"), []byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f")},
	})
	n.expect(t, s,
		"pfadd set x", command.ErrWrongType, "pfadd text x", data.ErrNoSketch, "pfadd corrupt x", data.ErrBrokenSketch,
		"pfcount corrupt", data.ErrBrokenSketch,
		"pfcount nothing", "0", "pfcount nothing nobody",
		"0", "pfcount sparse text", data.ErrNoSketch, "pfmerge to sparse set", command.ErrWrongType,
		"pfcount sparse text set", data.ErrNoSketch, "pfcount set text", command.ErrWrongType,
		"pfmerge to text set", data.ErrNoSketch, "pfcount corrupt set", data.ErrBrokenSketch,
		"pfmerge text sparse", data.ErrNoSketch, "pfmerge to sparse nothing",
		"OK", "pfcount to", "2", "pfdebug encoding to", "sparse",
		"pfdebug todense to", "1", "pfdebug todense to", "0", "pfmerge sparse to", "OK", "pfdebug encoding sparse",
		"dense",
		"pfdebug decode to", "ERR HLL encoding is not sparse", "pfdebug getreg nothing",
		"ERR The specified key does not exist",
		"pfmerge empty", "OK", "pfcount empty", "0", "pfdebug decode empty", "Z:16384", "strlen empty",
		"18", "pfselftest", "OK",
	)
}
