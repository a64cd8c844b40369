package redis

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"
)

// repeated returns a command with a format repeated for the numbers from 1 to n.
func repeated(command, format string, n int) string {
	var b strings.Builder
	b.WriteString(command)
	for i := range n {
		fmt.Fprintf(&b, " "+format, i+1)
	}
	return b.String()
}

// Commands that need little of a large key must not read or write all of it. The store stops a transaction that does.
func TestCheapCommandsOnLargeKeys(t *testing.T) {
	const size = 17_000
	n := newKeyspace(t)
	n.cluster.store.SetStandalone(true)
	s := n.session()
	n.run(s, repeated("zadd z", "%[1]d m%05[1]d", size), repeated("sadd s", "m%05d", size),
		repeated("rpush l", "m%05d", size), "zadd few 1 m00007 2 other",
		"setbit bits 50000 1", "setbit bits 20000000 1")
	for i := range size {
		n.run(s, fmt.Sprint("xadd x ", i+1, " f v"))
	}
	n.run(s, "copy x long", "copy x other", "xgroup create x g 0", "xreadgroup group g many count 16999 streams x >",
		"xreadgroup group g one streams x >", "xack x g 1")

	run := func(lines string) (reply string, stopped bool) {
		n.cluster.stopped.Store(false)
		replies := n.replies(t, s, batchOf(strings.Split("multi;exists elsewhere;"+lines+";exec", ";")...))
		return fmt.Sprint(replies[len(replies)-1].([]any)[1:]), n.cluster.stopped.Load()
	}
	if _, stopped := run("sintercard 2 s s"); !stopped {
		t.Fatal("a scan of a whole key goes unnoticed")
	}
	for _, c := range []struct{ lines, want string }{
		{"zinterstore out 2 z few", "[1]"},
		{"zinterstore out 2 s few", "[1]"},
		{"zdiffstore out 2 few z", "[1]"},
		{"sort z by nosort limit 9000 2", "[[m09001 m09002]]"},
		{"sort l by nosort limit 1 2 desc", "[[m16999 m16998]]"},
		{"zlexcount z - +;zrevrangebylex z + - limit 0 1", "[17000 [m17000]]"},
		{"bitpos bits 1;bitpos bits 1 19950001 -1 bit;bitpos bits 1 0 49999 bit", "[50000 20000000 -1]"},
		{"object encoding bits;delex bits ifeq x", "[raw 0]"},
		{"xack x g 2;xpending x g", "[1 [16998 3-0 17000-0 [[many 16997] [one 1]]]]"},
		{"xinfo groups x", "[[[name g consumers 2 pending 16998 last-delivered-id 17000-0 entries-read 17000 lag 0]]]"},
		{"xreadgroup group g one streams x 0", "[[[x [[17000-0 [f v]]]]]]"},
		{"xreadgroup group g one claim 9999999 streams x >", "[{}]"}, // a null array
		{"xgroup delconsumer x g one", "[1]"},
		{"rename z a;rename s z;rename a s;zadd s 0 new;zcard s;scard z", "[OK OK OK 1 17001 17000]"},
		{"del x;rename bits x;append x !", "[1 OK 2500002]"},
		{"zremrangebyscore s 2 16999;zrange s 0 -1", "[16998 [new m00001 m17000]]"},
		{"xadd long maxlen 2 17001 f v;xtrim long minid 17001;xlen long", "[17001-0 1 1]"},
		{"xtrim other minid 17000;xrange other - +", "[16999 [[17000-0 [f v]]]]"},
		{"move l 1;select 1;rpush l last;ltrim l -2 -1;lrange l 0 -1", "[1 OK 17001 OK [m17000 last]]"},
	} {
		if got, stopped := run(c.lines); got != c.want || stopped {
			t.Errorf("%s: %s, want %s; expensive: %t", c.lines, got, c.want, stopped)
		}
	}
}

// allocated returns the bytes that the process allocates during a call.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// A string may be larger than memory, so a command with a short reply must not assemble it.
func TestLongStringsAreReadInBlocks(t *testing.T) {
	const size = 64 << 20
	n := newKeyspace(t)
	n.cluster.store.SetStandalone(true)
	s := n.session()
	n.run(s, fmt.Sprint("setbit bits ", 8*size-1, " 1"), "setbit bits 7 1")
	value := make([]byte, size)
	value[0], value[size-1] = 1, 1
	digest := fmt.Sprintf("%016x", xxh3.Hash(value))
	for _, c := range []struct{ lines, want string }{
		{"bitcount bits;bitcount bits 8 -2 bit", "[2 0]"},
		{"bitpos bits 1 1", fmt.Sprint([]int{8*size - 1})},
		{"digest bits", "[" + digest + "]"},
		{"copy bits twin;setbit bits 0 1;delex twin ifdeq " + digest, "[1 0 1]"},
		{"incr bits;incrbyfloat bits 1", "not an integer"},
		{"pfcount bits;pfadd bits a;pfmerge bits", "not a valid HyperLogLog"},
	} {
		var got string
		used := allocated(func() { got = fmt.Sprint(n.replies(t, s, batchOf(strings.Split(c.lines, ";")...))) })
		if !strings.Contains(got, c.want) || used > size/8 {
			t.Errorf("%s: %s, want %s; it allocated %d bytes", c.lines, got, c.want, used)
		}
	}
}

// Four times the input must take about four times the memory. Quadratic work would take sixteen times.
func TestLongInputsTakeLinearWork(t *testing.T) {
	for _, c := range []struct{ command, each string }{
		{"zadd k 0 first;expire k 1000;zadd k", "%[1]d m%[1]d"},
		{"zadd k 0 first;expire k 1000;geoadd k", "1.%[1]d 1 m%[1]d"},
		{"sadd k first;expire k 1000;sadd k", "m%d"},
		{"hset k first v;expire k 1000;hset k", "f%d v"},
		{"rpush k first;expire k 1000;rpush k", "%d"},
		{"xadd k 1 f v", ";xread count %d streams k 0"},
	} {
		work := func(size int) uint64 {
			n := newKeyspace(t)
			return allocated(func() { n.run(n.session(), strings.Split(repeated(c.command, c.each, size), ";")...) })
		}
		if small, large := work(1000), work(4000); large > 8*small {
			t.Errorf("%s: %d bytes, and %d for four times the input", c.command, small, large)
		}
	}
}

// A short payload can stand for a long value. RESTORE must leave the shard before it builds that.
func TestRestoreOfALongValueIsStopped(t *testing.T) {
	// This is what Redis 8.12 dumps for a bitmap of 2,500,001 zero bytes.
	const zeros = "!\x80\x00&%\xa1\x08\x00\x00\x00\x00\x00\x00\x00\x00\x11\x00\x93\xfd\x91o\xbe\x7f\xb3E"
	n := newKeyspace(t)
	s := n.session()
	restore := [][]byte{[]byte("restore"), []byte("k"), []byte("0"), []byte(zeros)}
	batch := slices.Concat(batchOf("multi", "exists elsewhere"), [][][]byte{restore}, batchOf("strlen k", "exec"))
	if got := fmt.Sprint(n.replies(t, s, batch)[4]); got != "[0 OK 2500001]" || !n.cluster.stopped.Load() {
		t.Errorf("%s; stopped: %t", got, n.cluster.stopped.Load())
	}
}
