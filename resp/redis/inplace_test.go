package redis

import (
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// layout says where a store keeps its objects.
type layout struct {
	name        string
	inlineBytes int
	cacheBytes  int64
}

var (
	inRecords   = layout{"records", 2 << 10, 4 << 20}
	inTrees     = layout{"trees", 0, 4 << 20}
	inFullCache = layout{"full cache", 2 << 10, 64 << 10}
)

// standaloneOn returns a standalone node with two shards on a disk.
func standaloneOn(t *testing.T, fs disk.FS, l layout) *node {
	o := engine.DefaultOptions()
	o.Dir, o.FS, o.InlineBytes, o.CheckpointBytes = "/store", fs, l.inlineBytes, 64<<10
	n := newKeyspaceOver(t, o)
	n.cluster.store.SetStandalone(true)
	n.cluster.store.SetCacheBytes(l.cacheBytes)
	return n
}

func (c *fakeCluster) StandaloneStore() *engine.Store {
	if c.tasksOnly {
		return nil
	}
	return c.store
}

func (c *fakeCluster) EvictInPlace() {}

// takeTasks returns the commands that have not run in place since the last call.
func (c *fakeCluster) takeTasks() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	tasks := slices.Concat(c.batches...)
	c.batches = nil
	return tasks
}

// contents returns the encoding of every object, and checks the summaries of their slots.
func contents(t *testing.T, s *engine.Store) map[object.Key]string {
	t.Helper()
	all := map[object.Key]string{}
	for _, name := range []string{"a", "b", "c", "d", "", "h", "s", "t", "z", "y", "l", "m", "bits", "p", "g", "x"} {
		key := object.Key{Name: name}
		o, err := s.Get(key)
		v, failed := s.Verify(key.Slot())
		if err != nil || failed != nil || v.Buckets+v.Counts > 0 {
			t.Fatalf("key %q: %v, %v, %+v", name, err, failed, v)
		}
		if o != nil {
			all[key] = string(object.Append(nil, o))
		}
	}
	return all
}

// afterKill returns a new node on what the death of n's process would leave, and checks that nothing was lost.
func afterKill(t *testing.T, n *node, fs *disktest.Mem, l layout) (*node, *disktest.Mem) {
	t.Helper()
	fs = disktest.Crash(fs, 100, rand.New(rand.NewPCG(1, 1)))
	next := standaloneOn(t, fs, l)
	next.cluster.databases.Store(n.cluster.databases.Load())
	if got, want := contents(t, next.cluster.store), contents(t, n.cluster.store); !maps.Equal(got, want) {
		t.Fatalf("recovered\n%q, want\n%q", got, want)
	}
	return next, fs
}

// Most batches consist of commands that may run in place, since a segment does not return there after another.
func TestCommandsInPlaceBehaveLikeRedis(t *testing.T) {
	testkit.NeedRedis(t)
	for _, f := range commandFamilies() {
		for _, l := range []layout{inRecords, inTrees, inFullCache} {
			t.Run(f.name+","+l.name, func(t *testing.T) {
				t.Parallel()
				compareInPlace(t, &f, l)
			})
		}
	}
}

func compareInPlace(t *testing.T, f *family, l layout) {
	fs, batches := disktest.NewCrashable(), 40
	if testkit.Soak {
		batches *= 20
	}
	d := &differential{
		t: t, redis: startRedis(t), node: standaloneOn(t, fs, l), batch: 50,
		generator: newGenerator(testkit.Seed, f), name: fmt.Sprint("seed ", testkit.Seed),
	}
	d.session, d.generator.long = d.node.session(), l == inFullCache
	for range 3 {
		for i := range batches {
			d.compare(slices.DeleteFunc(d.draw(), func(args [][]byte) bool {
				spec := d.node.Table().Find(args)
				return i%4 > 0 && (spec == nil || !spec.MayRunInPlace(args) && spec.Immediate == nil)
			}))
		}
		db := d.session.DB
		d.node, fs = afterKill(t, d.node, fs, l)
		d.session = d.node.session()
		d.session.DB = db
	}
}

func TestWhatRunsInPlace(t *testing.T) {
	long := strings.Repeat("v", 5000)
	setup := []string{
		"set long " + long, "hset h a 1 b 2 long " + long, "rpush l" + strings.Repeat(" element", 300),
		"rpush wide" + strings.Repeat(" "+long[:2000], 20),
	}
	for _, c := range []struct {
		lines []string
		tasks int // how many of the last lines
	}{
		{[]string{"set a 1", "incr a", "get a", "ping", "set b 1 ex 100", "expire a 50", "del a", "get a"}, 0},
		{[]string{"lpush l x", "lpop l", "rpop l 3", "llen l", "hset h c 3", "hget h c", "expire l 9", "lpop l"}, 0},
		{[]string{"set a 1", "lpop a", "nosuch", "get", "select 1", "get a"}, 0},
		{[]string{"mset a 1 {a}b 2 a 3", "mget a {a}b a c", "msetnx {a}b 4 {a}c 5", "exists a a", "del a {a}b a"}, 0},
		{[]string{"mset a 1 b 2", "mget a b c", "lmove l m left right", "touch a l", "del a b l"}, 0},
		{[]string{"rpoplpush l m", "sadd s a b", "smove s t a", "scard t"}, 0},
		{[]string{"set a 1", "mget a {a}b", "mget long {long}b", "get a"}, 2},
		{[]string{"set a 1", "mset {serial}a 1 serial 1", "get a"}, 2},
		{[]string{"set a 1", "lrange l 0 99", "zadd z 1 a 2 b", "zrange z 0 -1", "smembers s", "get a"}, 0},
		{[]string{"hset g a 1", "hgetall g", "lrem l 1 element", "xadd x 1-1 a 1", "xrange x - +"}, 0},
		{[]string{"pfadd p 1", "pfcount p", "setrange a 2 xy", "getrange a 0 1"}, 0},
		{[]string{"set a 1", "lrange l 0 199", "get a"}, 2},
		{[]string{"set a 1", "lpos l absent", "get a"}, 2},
		{[]string{"set a 1", "hgetall h", "get a"}, 2},
		{[]string{"lrange wide 0 9", "lrange wide 0 19", "get a"}, 2},
		{[]string{"set a 1", "hrandfield absent 2", "get a"}, 2},
		{[]string{"get a", "get long", "get a"}, 2},
		{[]string{"set a 1", "set serial 1", "get a"}, 2},
		{[]string{"get serial"}, 1},
		{[]string{"setbit a 9 1", "setbit a 9 1", "setbit a 100000000 1", "strlen a"}, 2},
		{[]string{"setbit a 9 1", "setbit long 9 0"}, 1},
		{[]string{"hset h c 3", "hget h long"}, 1},
		{[]string{"lpop l", "lpop l 200", "llen l"}, 2},
		{[]string{"set a 1", "renamenx a {a}b", "get a"}, 2},
		{[]string{"sadd s a b c", "sadd s " + long[:3000], "scard s"}, 2},
		{[]string{"set a 1", "client reply skip", "incr a", "get a"}, 2},
	} {
		var results [2]string
		for i := range results {
			n := standaloneOn(t, disktest.New(), inRecords)
			n.cluster.tasksOnly = i == 0
			n.run(n.session(), setup...)
			n.cluster.takeTasks()
			s, together := n.session(), [...]int{1, len(c.lines)}[i] // tasks must not share a transaction
			for lines := range slices.Chunk(c.lines, together) {
				results[i] += n.run(s, lines...)
			}
			results[i] += fmt.Sprint(n.Stats.Hits.Load(), n.Stats.Misses.Load(), n.Stats.Processed.Load(),
				n.Stats.ErrorReplies(), n.cluster.store.Stats().Changes)
			if got := n.cluster.takeTasks(); i == 1 && !slices.Equal(got, c.lines[len(c.lines)-c.tasks:]) {
				t.Errorf("%.40q: these were tasks: %.40q", c.lines, got)
			}
			if i == 1 && n.cluster.txns > 0 {
				t.Errorf("%.40q: %d transactions", c.lines, n.cluster.txns)
			}
		}
		if results[0] != results[1] {
			t.Errorf("%.40q: as tasks %q, in place %q", c.lines, results[0], results[1])
		}
	}
}

// A write in place has the latch. It must not take it again to read pages ahead, as a task does in a full cache.
func TestLongElementsAreWrittenInPlaceToAFullCache(t *testing.T) {
	for _, c := range []struct{ add, count string }{
		{"hsetex k ex 1000 fields 1 f%d %s", "hlen k"},
		{"xadd k %d-1 f %s", "xlen k"},
		{"sadd k %d%s", "scard k"},
		{"rpush k %d%s", "llen k"},
	} {
		n := standaloneOn(t, disktest.New(), inFullCache)
		s := n.session()
		for i := range 100 {
			n.run(s, fmt.Sprintf(c.add, i+1, strings.Repeat("v", 700)))
		}
		if got := n.run(s, c.count); got != ":100\r\n" {
			t.Errorf("%s: got %q", c.add, got)
		}
	}
}

// Writes in place race with tasks, transactions, readers and checkpoints.
func TestInPlaceLosesNoUpdate(t *testing.T) {
	const clients, rounds = 4, 300
	fs := disktest.NewCrashable()
	n := standaloneOn(t, fs, inTrees)
	var running sync.WaitGroup
	for c := range clients {
		running.Go(func() {
			s := n.session()
			for i := range rounds {
				lines := []string{"incr a", "incr b", "rpush l x x", "lpop l", fmt.Sprint("pexpire a ", 1_000_000-i)}
				switch {
				case c == 0:
					lines = slices.Concat([]string{"multi"}, lines, []string{"exec"})
				case i%4 == c:
					lines = slices.Insert(lines, i%5, "sort l alpha") // a task
				}
				n.run(s, lines...)
			}
		})
	}
	running.Wait()
	n, _ = afterKill(t, n, fs, inTrees)
	if got := n.run(n.session(), "incrby a 0", "incrby b 0", "llen l"); got != strings.Repeat(":1200\r\n", 3) {
		t.Errorf("got %q, want %d each", got, clients*rounds)
	}
}

// Keys a and b are in different shards. Each way to write them is atomic for each way to read them.
func TestSeveralKeysInPlaceAreAtomic(t *testing.T) {
	fs := disktest.NewCrashable()
	n := standaloneOn(t, fs, inRecords)
	var running sync.WaitGroup
	for _, write := range []string{"mset a %[1]d b %[1]d", "mset b %[1]d a %[1]d", "mset a %[1]d b %[1]d long %[2]s"} {
		running.Go(func() {
			s := n.session()
			for i := range 2000 {
				n.run(s, fmt.Sprintf(write, i, strings.Repeat("v", 5000)))
				if i%7 == 0 {
					n.run(s, "del a b")
				}
			}
		})
	}
	for _, read := range []string{"mget a b", "mget a" + strings.Repeat(" absent", 200) + " b"} {
		running.Go(func() {
			s := n.session()
			for range 2000 {
				values := n.replies(t, s, batchOf(read))[0].([]any)
				if a, b := values[0], values[len(values)-1]; !reflect.DeepEqual(a, b) {
					t.Errorf("%.10s: a is %v and b is %v", read, a, b)
					return
				}
			}
		})
	}
	running.Wait()
	afterKill(t, n, fs, inRecords)
}

// A command on several slots that is declined runs as a transaction, after the commands before it.
func TestSeveralSlotsAreDeclinedInOrder(t *testing.T) {
	n := standaloneOn(t, disktest.New(), inRecords)
	s := n.session()
	n.run(s, "set long "+strings.Repeat("v", 5000))
	got := n.run(s, "incr a", "mset long 1 b 2", "incr long", "strlen long", "mget a b long")
	if want := ":1\r\n+OK\r\n:2\r\n:1\r\n*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n2\r\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if txns, calls := n.cluster.txns, n.Stats.Processed.Load(); txns != 1 || calls != 6 {
		t.Errorf("%d transactions, %d commands", txns, calls)
	}
}

// The clients of one round share a write to the log. If it fails, neither the writer nor a reader gets its reply.
func TestRepliesInPlaceWaitForTheLog(t *testing.T) {
	const pong = "+PONG\r\n"
	for fails, want := range map[bool]string{false: pong + "+OK\r\n" + pong + "$1\r\n1\r\n", true: pong + pong} {
		var broken atomic.Bool
		o := engine.DefaultOptions()
		o.Dir, o.Fatal, o.Logger = "/store", func(error) {}, slog.New(slog.DiscardHandler)
		o.FS = disktest.Refusing(disktest.New(), func(op disktest.Op) error {
			if disktest.Writes(op) && broken.Load() {
				return syscall.EIO
			}
			return nil
		})
		store, err := engine.Open(o)
		if err != nil {
			t.Fatal(err)
		}
		store.SetStandalone(true)
		n := newKeyspace(t)
		n.cluster.store = store

		broken.Store(fails)
		store.Hold()
		writer, reader, done := n.session(), n.session(), 0
		wrote := n.Serve(writer, batchOf("ping", "set a 1"), func() { done++ })
		read := n.Serve(reader, batchOf("ping", "get a"), func() { done++ })
		if wrote || read || done > 0 {
			t.Error("a batch has ended before the flush")
		}
		store.Release()
		got := string(writer.Out.Buf) + string(reader.Out.Buf)
		if done != 2 || got != want || writer.Close != fails || reader.Close != fails {
			t.Errorf("fails %v: %d done, replies %q, closed %v %v", fails, done, got, writer.Close, reader.Close)
		}
		_ = store.Close() // it may have failed
	}
}

// Events wait for the log as replies do, and then precede those of the commands that could not run in place.
func TestEventsOfCommandsInPlace(t *testing.T) {
	n := standaloneOn(t, disktest.New(), inRecords)
	n.settings.Events, _ = pubsub.ParseEventClass("KEA")
	expect := func(want string, tasks int) {
		t.Helper()
		if got, ran := strings.Join(n.cluster.events(), ", "), n.cluster.takeTasks(); got != want || len(ran) != tasks {
			t.Errorf("events %q and tasks %.20q, want %q and %d tasks", got, ran, want, tasks)
		}
	}
	n.cluster.store.Hold()
	for _, batch := range [][][][]byte{batchOf("set a 1 ex 9", "mset b 1 c 1"), batchOf("del a")} {
		n.Serve(n.session(), batch, func() {})
	}
	expect("", 0)
	n.cluster.store.Release()
	expect("set a, expire a, set b, set c, del a", 0)

	n.run(n.session(), "incr a", "set long "+strings.Repeat("v", 5000), "del a")
	expect("incrby a, set long, del a", 2)
}

// A command whose scan is stopped must end, and leave nothing behind.
func TestLongScansAreDeclinedInPlace(t *testing.T) {
	for _, c := range []struct{ add, remove, count string }{
		{"sadd k m%d", "spop k 400", "scard k"},
		{"zadd k 1 m%d", "zpopmax k 400", "zcard k"},
		{"rpush k m%d", "rpop k 400", "llen k"},
		{"xadd k * f %d", "xadd k maxlen 600 * f v", "xlen k"},
	} {
		n := standaloneOn(t, disktest.New(), inRecords)
		s := n.session()
		for i := range 1000 {
			n.run(s, fmt.Sprintf(c.add, i))
		}
		n.cluster.takeTasks()
		n.run(s, c.remove)
		if tasks, left := n.cluster.takeTasks(), n.run(s, c.count); len(tasks) != 1 || left != ":600\r\n" {
			t.Errorf("%s: tasks %q, %q left", c.remove, tasks, left)
		}
	}
}
