package redis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// listedKeys is a fakeCluster whose keys can be listed. A cursor is the number of keys that were passed.
type listedKeys struct{ *fakeCluster }

// newKeyspace returns a node with all commands and no limit on string length.
func newKeyspace(t testing.TB, change ...func(*command.Options)) *node {
	return newKeyspaceOver(t, engine.DefaultOptions(), change...)
}

// newKeyspaceOver is newKeyspace with store options.
func newKeyspaceOver(t testing.TB, o engine.Options, change ...func(*command.Options)) *node {
	n := newNodeOver(t, o, change...)
	n.settings.ProtoMaxBulkLen = 512 << 20
	n.Handler.Cluster = listedKeys{n.cluster}
	return n
}

func (k listedKeys) names(db uint8, kind object.Kind, now int64) (names []string, err error) {
	err = k.store.Scan(k.slots(keyspace.Whole, 0), engine.Cursor{},
		func(_ engine.Cursor, key object.Key, o *object.Object) bool {
			if key.DB == db && !o.Tombstone() && !o.Expired(now) && (kind == object.None || o.Kind() == kind) {
				names = append(names, key.Name)
			}
			return true
		})
	return names, err
}

func (k listedKeys) now() (now int64) {
	// a view that reads nothing does not fail
	_ = k.store.View(funcOf(func(access *engine.Access) { now = access.Now() }))
	return now
}

type funcOf func(*engine.Access)

func (f funcOf) Run(access *engine.Access) { f(access) }

func (k listedKeys) Scan(_ context.Context, r keyspace.ScanRequest) (out keyspace.ScanResult, err error) {
	names, err := k.names(r.DB, r.Kind, k.now())
	from := min(int(r.Cursor), len(names))
	to := min(from+r.Count, len(names))
	for _, name := range names[from:to] {
		if r.Match == "" || glob.Match(r.Match, name) {
			out.Keys = append(out.Keys, name)
		}
	}
	if to < len(names) {
		out.Next = uint64(to)
	}
	return out, err
}

func (k listedKeys) RandomKey(_ context.Context, db uint8, _ ring.Quorum) (string, bool, error) {
	names, err := k.names(db, object.None, k.now())
	if len(names) == 0 || err != nil {
		return "", false, err
	}
	return names[len(names)/2], true, nil
}

// expect takes pairs of a command line and its expected reply, as readReply's result prints.
func (n *node) expect(t *testing.T, s *frontend.Session, pairs ...string) {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := fmt.Sprint(n.reply(t, s, batchOf(pairs[i]))); got != pairs[i+1] {
			t.Errorf("%s: %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

// elsewhere merges in a change to a key, as if made by another node that had seen only base.
func (n *node) elsewhere(t *testing.T, name string, base *object.Object, change func(*object.Edit)) {
	t.Helper()
	time.Sleep(2 * time.Millisecond) // make it newer: within one millisecond either write may win
	other, err := engine.Open(engine.DefaultOptions())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := other.Close(); err != nil {
			t.Error(err)
		}
	}()
	key := object.Key{Name: name}
	do := func(s *engine.Store, fn func(*engine.Access)) {
		task := &engine.Task{Slot: key.Slot(), Func: funcOf(fn)}
		done := make(chan struct{})
		if !s.Do([]*engine.Task{task}, func() { close(done) }) {
			<-done
		}
		if task.Err != nil {
			t.Fatal(task.Err)
		}
	}
	if base != nil {
		do(other, func(access *engine.Access) { access.Merge(key, base) })
	}
	do(other, func(access *engine.Access) { change(access.Edit(key)) })
	changed, err := other.Get(key)
	if err != nil {
		t.Fatal(err)
	}
	do(n.cluster.store, func(access *engine.Access) { access.Merge(key, changed) })
}

// object is what the node's store has of a key.
func (n *node) object(t *testing.T, name string) *object.Object {
	t.Helper()
	o, err := n.cluster.store.Get(object.Key{Name: name})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestKeysAndScan(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	var want []string
	for i := range 25 {
		name := fmt.Sprintf("key:%02d", i)
		n.run(s, "set "+name+" v")
		want = append(want, name)
	}
	n.run(s, "set other v", "set gone v pxat 1", "select 1", "set elsewhere v", "select 0")
	got := n.reply(t, s, batchOf("keys key:*")).([]any)
	slices.SortFunc(got, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("KEYS: %v", got)
	}
	for _, options := range []string{
		"", " match *", " count 7", " count 1 type string", " type STRING match key:* count 100",
	} {
		names, cursor := map[string]bool{}, "0"
		for step := 0; step == 0 || cursor != "0"; step++ {
			page := n.reply(t, s, batchOf("scan "+cursor+options)).([]any)
			cursor = page[0].(string)
			for _, name := range page[1].([]any) {
				names[name.(string)] = true
			}
		}
		if n := len(names); n != 26 && (n != 25 || !strings.Contains(options, "key:")) {
			t.Errorf("SCAN%s: %d names", options, n)
		}
	}
	n.expect(t, s, "scan 0 type hash count 100", "[0 []]", "scan 0 type nope count 100",
		"[0 []]", "keys ''", "[]", "keys nope", "[]")
}
