package redis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

// simpleLine returns a command that has a Spec.RunSimple, or one that makes its key unsuitable for that.
func simpleLine(g *generator, now int64) string {
	key, value := g.pick(" a", " b", " c", " d"), g.pick(" 1", " -7", " word", " ''", " "+strings.Repeat("v", 300))
	ttl := g.pick(" 1", " 5", " 20", " 100", " 0", " -1", " x", " 9223372036854775807")
	at := fmt.Sprint(" ", now+int64(g.rng.IntN(40)-10))
	delta := g.pick(" 1", " -300", " 9223372036854775807", " -9223372036854775808", " x")
	if g.rng.IntN(8) == 0 {
		return g.pick("del"+key, "persist"+key, "incrbyfloat"+key+" 0.5", "hset"+key+" f 1", "append"+key+" 0",
			"copy"+key+" d replace", "rename"+key+" c", "pfadd"+key+" 1")
	}
	return g.pick("set"+key+value, "set"+key+value+" px"+ttl, "set"+key+value+" pxat"+at, "setex"+key+ttl+value,
		"set"+key+value+g.pick(" nx", " xx", " get", " keepttl", " ifeq 1", " nx px 9", " xx ex 1", " px", " nx xx"),
		"psetex"+key+ttl+value, "pexpire"+key+ttl, "pexpireat"+key+at, "expire"+key+ttl+g.pick("", " nx", " gt"),
		"incr"+key, "incr"+key, "decr"+key, "incrby"+key+delta, "decrby"+key+delta)
}

// bookkeeping describes what a store derives from its writes.
func bookkeeping(t *testing.T, s *engine.Store, now int64) string {
	var expired []string
	if _, err := s.ScanExpired(nil, now, nil, 100, func(key object.Key, _ *object.Object) {
		expired = append(expired, key.Name)
	}); err != nil {
		t.Fatal(err)
	}
	slices.Sort(expired)
	text := fmt.Sprint("expired ", expired, ", deadlines ", s.Deadlines(), ", counts ", s.Total(nil).Counts(0))
	for _, name := range []string{"a", "b", "c", "d"} {
		if o, _ := s.Get(object.Key{Name: name}); o != nil {
			text += fmt.Sprintf(", %s has %d actors and %d cells", name, len(o.Context), o.NumCells())
		}
		if v, err := s.Verify(object.SlotOf(name)); err != nil || v.Buckets+v.Counts > 0 {
			t.Fatalf("the summary of %s: %+v, %v", name, v, err)
		}
	}
	return text
}

// One node runs commands on simple objects in place, and the other runs the same as tasks. Time passes between them,
// and the stores are killed and recovered now and then.
func TestSimpleWritesAreLikeTasks(t *testing.T) {
	var now atomic.Int64
	now.Store(1_700_000_000_000)
	clock := func() time.Time { return time.UnixMilli(now.Load()) }
	g, disks := newGenerator(testkit.Seed, nil), [2]*disktest.Mem{disktest.NewCrashable(), disktest.NewCrashable()}
	for round := range testkit.Rounds(8, 200) {
		var nodes [2]*node
		for i := range nodes {
			o := engine.DefaultOptions()
			if o.Now = clock; round%4 > 0 {
				disks[i] = disktest.Crash(disks[i], 100, rand.New(rand.NewPCG(1, 1)))
				o.Dir, o.FS = "/store", disks[i]
			}
			nodes[i] = newKeyspaceOver(t, o, func(o *command.Options) { o.Now = clock })
			nodes[i].cluster.store.SetStandalone(true)
			nodes[i].cluster.tasksOnly = i == 1
		}
		for range 300 {
			now.Add(int64(g.rng.IntN(4)))
			lines := []string{simpleLine(g, now.Load()), simpleLine(g, now.Load())}
			for _, key := range []string{"a", "b", "c", "d"} {
				lines = append(lines, "get "+key, "pttl "+key)
			}
			var results [2]string
			for i, n := range nodes {
				s, store := n.session(), n.cluster.store
				for part := range slices.Chunk(lines, [...]int{len(lines), 1}[i]) { // a task shares no transaction
					results[i] += n.run(s, part...)
				}
				results[i] += fmt.Sprint(bookkeeping(t, store, now.Load()), ", changes ", store.Stats().Changes)
			}
			if results[0] != results[1] {
				t.Fatalf("seed %d, %.50q: in place\n%q, as tasks\n%q", testkit.Seed, lines[:2], results[0], results[1])
			}
		}
	}
}

// WATCH of an absent key notices that it has come and gone.
func TestSimpleWritesAbortExec(t *testing.T) {
	for _, write := range []string{"set a 1", "setex a 9 1", "incr a"} {
		n := standaloneOn(t, disktest.New(), inRecords)
		watcher := n.session()
		n.run(watcher, "watch a")
		n.run(n.session(), write, "del a")
		if got := n.run(watcher, "multi", "exec"); !strings.HasSuffix(got, "*-1\r\n") {
			t.Errorf("after %s: %q", write, got)
		}
	}
}
