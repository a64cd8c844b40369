package redis

import (
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/command"
)

// atomicExamples has an example of each multi-key command, on the keys K and L, preceded by its setup command.
var atomicExamples = [][2]string{
	{"set K v", "del K L"}, {"set K v", "exists K L"}, {"set K v", "mget K L"}, {"set K v", "mset K v L v"},
	{"set K v", "touch K L"}, {"set K v", "unlink K L"},
	{"set K v", "bitop or L K L"}, {"set K v", "copy K L"}, {"del K", "msetnx K v L v"}, {"set K v", "rename K L"},
	{"set K v", "renamenx K L"},
	{"del K", "msetex 2 K v L v nx"},
	{"geoadd K 1 1 m", "georadius K 1 1 1 km store L"}, {"geoadd K 1 1 m", "georadiusbymember K m 1 km store L"},
	{"geoadd K 1 1 m", "geosearchstore L K fromlonlat 1 1 byradius 1 km"},
	{"rpush K a b", "lmove K L left right"}, {"rpush L a b", "lmpop 2 K L left"}, {"rpush K a b", "rpoplpush K L"},
	{"pfadd K a", "pfcount K L"}, {"pfadd K a", "pfmerge L K"},
	{"sadd K a", "sdiff K L"}, {"sadd K a", "sdiffstore L K L"}, {"sadd K a", "sinter K L"},
	{"sadd K a", "sinterstore L K L"}, {"sadd K a", "smove K L a"},
	{"sadd K a", "sunion K L"}, {"sadd K a", "sunionstore L K L"},
	{"zadd K 1 a", "zdiff 2 K L"}, {"zadd K 1 a", "zdiffstore L 2 K L"}, {"zadd K 1 a", "zinter 2 K L"},
	{"zadd K 1 a", "zintercard 2 K L"},
	{"zadd K 1 a", "zinterstore L 2 K L"}, {"zadd L 1 a", "zmpop 2 K L min"}, {"zadd K 1 a", "zrangestore L K 0 -1"},
	{"zadd K 1 a", "zunion 2 K L"},
	{"zadd K 1 a", "zunionstore L 2 K L"},
	{"set K v", "lcs K L"}, {"set K v", "move K 1"}, {"sadd K a", "sintercard 2 K L"},
	{"rpush K 1 2", "sort K store L"}, {"rpush K 1 2", "sort_ro K by w_* get w_*"},
	{"xadd K 1-1 f v", "xread streams K L 0 0"},
	{"xgroup create K g 0 mkstream", "xreadgroup group g c streams K K > >"},
	{"rpush K a", "blmove K L left right 1"}, {"rpush L a", "blmpop 1 2 K L left"}, {"rpush L a", "blpop K L 1"},
	{"rpush L a", "brpop K L 1"},
	{"rpush K a", "brpoplpush K L 1"}, {"zadd L 1 a", "bzmpop 1 2 K L min"}, {"zadd L 1 a", "bzpopmax K L 1"},
	{"zadd L 1 a", "bzpopmin K L 1"},
	{"rpush K a b", "lmovem K L left right count 2 obo"}, {"rpush K a b", "blmovem K L left right 1 exactly 2 bulk"},
	{"zadd K 1 a", "zmove K L min"}, {"zadd K 1 a", "bzmove K L max 1"}, {"zadd K 1 a", "zmovemember K L members 1 a"},
	{"sadd K a", "sdiffcard 2 K L"}, {"sadd K a", "sunioncard 2 K L"},
}

// severalKeys reports whether a command may have several keys, or run in several phases.
func severalKeys(s *command.Spec) bool {
	if len(s.KeyFlags) > 0 && s.KeyFlags[0]&command.KeyNotKey != 0 {
		return false
	}
	several := s.NumKeys > 0 || s.Keyword != "" || s.StoreFrom > 0 || s.FirstKey > 0 && s.LastKey != s.FirstKey
	return (several || s.MayWait != nil && s.FirstKey > 0) && !strings.HasPrefix(s.FullName(), internalPrefix)
}

// Every multi-key command is atomic whatever its slots: it is one command at one coordinator, or one transaction.
// Commands that only read each key independently use two reads per slot, and the second validates the first.
func TestAtomicCommands(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	known := map[string]bool{"watch": true, "migrate": true} // these and scripts have their own tests
	optimistic := map[string]bool{"mget": true, "exists": true, "touch": true}
	for _, example := range atomicExamples {
		name, _, _ := strings.Cut(example[1], " ")
		known[name] = true
		for i, two := range []string{"{one}2", "other"} {
			keys := strings.NewReplacer("K", "one", "L", two)
			n.run(s, keys.Replace("del K L"), keys.Replace(example[0]))
			n.cluster.batches, n.cluster.txns = nil, 0
			if out := n.run(s, keys.Replace(example[1])); strings.HasPrefix(out, "-") {
				t.Errorf("%s: %s", example[1], out)
			}
			count := n.cluster.txns
			for _, batch := range n.cluster.batches {
				count += len(batch)
			}
			want := 1
			switch {
			case i == 1 && optimistic[name]:
				want = 4
			case name == "sort_ro": // it derives further keys from what it reads
				want = 2
			}
			spec := n.Table().Find(batchOf(example[1])[0])
			if count != want && (spec.Block == nil || count == 0) {
				t.Errorf("%s with %s: %d transactions, want %d", example[1], two, count, want)
			}
		}
	}
	for _, spec := range Table().All {
		if severalKeys(spec) && spec.Flags&command.PubSub == 0 && spec.Category&command.CatScripting == 0 &&
			!known[spec.FullName()] {
			t.Errorf("there is no example of %s", spec.FullName())
		}
	}
}
