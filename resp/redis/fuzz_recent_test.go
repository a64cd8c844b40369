package redis

import (
	"bufio"
	"io"
	"slices"
	"strings"
	"testing"
)

// FuzzOptions gives arbitrary arguments to the commands whose options come in any order or after a count. Each must
// write exactly one reply.
func FuzzOptions(f *testing.F) {
	var names []string
	for _, seed := range []string{
		"set s v ifdeq 7324dc1e7e9474f0 get", "delex s ifne 3", "msetex 2 s v t w nx px 9",
		"increx s byfloat 1.5 lbound 0 ubound 2 saturate ex 9 enx", "hsetex h fxx fields 1 f v pxat 1",
		"hgetex h fields 2 f f persist", "hgetdel h fields 1 f", "hexpire h 9 fields 1 f nx",
		"xadd x acked idmpauto p maxlen ~ 0 * f v", "xtrim x minid 9 delref", "xdelex x ids 2 1 1 acked",
		"xackdel x g delref ids 1 1", "xnack x g silent ids 1 1 retrycount 3 force", "xcfgset x idmp-maxsize 1",
		"xidmprecord x p i 1", "geosearch z bypolygon 3 0 0 2 0 1 2 asc",
	} {
		name, _, _ := strings.Cut(seed, " ")
		names = append(names, name)
		f.Add(seed)
	}
	n := newKeyspace(f)
	f.Fuzz(func(t *testing.T, line string) {
		batch := batchOf(line)
		if len(batch[0]) == 0 || !slices.Contains(names, string(batch[0][0])) {
			return
		}
		s := n.session()
		n.run(s, "flushall", "set s 3", "hset h f v", "geoadd z 1 1 m", "xadd x 1 f v", "xgroup create x g 0",
			"xreadgroup group g c streams x >")
		out := bufio.NewReader(strings.NewReader(n.serve(s, batch)))
		if _, err := readReply(out); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if _, err := readReply(out); err != io.EOF {
			t.Fatalf("%q: more than one reply", line)
		}
	})
}
