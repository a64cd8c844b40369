package redis

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// node is a handler with its fakes.
type node struct {
	*pipeline.Handler
	cluster  *fakeCluster
	clients  *fakeClients
	settings *command.Settings
	stopped  []command.ShutdownMode
	failing  bool // SHUTDOWN fails unless forced
	stopping bool // ABORT finds a shutdown in progress
}

func (n *node) Shutdown(_ context.Context, _ *frontend.Session, m command.ShutdownMode) error {
	if n.failing && !m.Force {
		return errors.New("failing")
	}
	n.stopped = append(n.stopped, m)
	return nil
}

func (n *node) AbortShutdown() bool { return n.stopping }

// cell is where the commands of testSpecs keep their value.
const cell object.CellName = "\x01"

// testSpecs are keyed commands that do as little as can be.
func testSpecs() []command.Spec {
	row := func(s command.Spec) command.Spec {
		s.FirstKey, s.LastKey, s.KeyStep = 1, max(1, s.LastKey), 1
		s.KeyFlags = []command.KeyFlags{command.KeyRW}
		if s.Arity < 0 {
			s.LastKey = -1
		}
		return s
	}
	get := func(c *command.Call, i int) {
		if o := c.Lookup(c.Key(i)); o != nil {
			c.Reply.Bulk(o.Cell(cell).Newest().Payload)
			return
		}
		c.Reply.Null()
	}
	each := func(c *command.Call, f func(i int)) {
		for i := 1; i < len(c.Args); i++ {
			f(i)
		}
	}
	set := func(c *command.Call) {
		c.Access.Edit(c.Key(1)).Put(cell, slices.Clone(c.Args[len(c.Args)-1]))
		c.Reply.SimpleString("OK")
	}
	specs := []command.Spec{
		row(command.Spec{
			Name: "t.get", Arity: 2, Flags: command.ReadOnly, Mode: cluster.Read,
			Run: func(c *command.Call) { get(c, 1) },
		}),
		row(command.Spec{Name: "t.set", Arity: 3, Flags: command.WriteFlag, Mode: cluster.Write, Run: set}),
		row(command.Spec{Name: "t.mget", Arity: -2, Flags: command.ReadOnly, Mode: cluster.Read,
			Merge: command.MergeArrays, Run: func(c *command.Call) {
				c.Reply.Array(len(c.Args) - 1)
				each(c, func(i int) { get(c, i) })
			}}),
		row(command.Spec{Name: "t.count", Arity: -2, Flags: command.ReadOnly, Mode: cluster.Read,
			Merge: command.MergeSum, Run: func(c *command.Call) {
				n := int64(0)
				each(c, func(i int) {
					if c.Access.Object(c.Key(i)) != nil {
						n++
					}
				})
				c.Reply.Int(n)
			}}),
		row(command.Spec{Name: "t.same", Arity: 3, LastKey: 2, Mode: cluster.Write, Run: set}),
		row(command.Spec{
			Name: "t.fail", Arity: 2, Mode: cluster.Read, Run: func(c *command.Call) { c.Fail(command.ErrWrongType) },
		}),
	}
	mset := row(command.Spec{Name: "t.mset", Arity: -3, Flags: command.WriteFlag, Mode: cluster.Write,
		Merge: command.MergeOK, Run: func(c *command.Call) {
			for i := 1; i < len(c.Args); i += 2 {
				c.Access.Edit(c.Key(i)).Put(cell, slices.Clone(c.Args[i+1]))
			}
			c.Reply.SimpleString("OK")
		}})
	mset.KeyStep = 2
	return append(specs, mset, awaitSpec())
}

func newNode(t testing.TB, change ...func(*command.Options)) *node {
	return newNodeOver(t, engine.DefaultOptions(), change...)
}

// newNodeOver is newNode with store options.
func newNodeOver(t testing.TB, o engine.Options, change ...func(*command.Options)) *node {
	t.Helper()
	o.Logger, o.CacheBytes = slog.New(slog.DiscardHandler), 4<<20
	store, err := engine.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	fake := &fakeCluster{store: store}
	fake.order = pubsub.NewEventOrder(fake.PublishEvents)
	t.Cleanup(func() {
		fake.running.Wait() // a test may end before the reply to its last command
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	n := &node{
		cluster: fake,
		clients: &fakeClients{},
		settings: &command.Settings{
			Databases: 16, Replicas: 3, ReadQuorum: 2, WriteQuorum: 2, SlowlogSlowerThan: -1, SlowlogMaxLen: 128,
			SlowlogMaxArgs: 32, SlowlogMaxArgBytes: 128,
			ACLLogMaxLen: 128, TrackingTableMaxKeys: 1000,
			LatencyTracking: true, LatencyPercentiles: []float64{50, 99, 99.9}, EnableDebugCommand: "local",
		},
	}
	n.cluster.waiting = sync.OnceValue(n.cluster.newWaiting)
	n.cluster.status = cluster.Status{
		Serves: true,
		Self:   0, RingVersion: 7,
		Nodes: []cluster.NodeStatus{
			{ID: strings.Repeat("a", 40), Host: "127.0.0.1", Port: 6379, ClusterPort: 7379, GossipPort: 17379,
				State: "member", Alive: true,
				Slots: []cluster.SlotRange{{First: 0, Last: 99}, {First: 101, Last: 16383}}},
			{ID: strings.Repeat("b", 40), Host: "127.0.0.2", Port: 6379, ClusterPort: 7379, GossipPort: 17379,
				State: "member", Alive: true,
				Slots: []cluster.SlotRange{{First: 100, Last: 100}}},
			{
				ID: strings.Repeat("c", 40), Host: "127.0.0.3", Port: 6379, ClusterPort: 7379,
				GossipPort: 17379, State: "member",
			},
		},
	}
	parts := command.Options{
		Table:   command.NewTable(append(families(), testSpecs()...)),
		Cluster: n.cluster, Config: &fakeConfig{}, Settings: func() *command.Settings { return n.settings },
		Clients: n.clients,
		Stopper: n,
		Process: command.Process{
			Version: "test", RunID: strings.Repeat("f", 40), Port: 6379, ClusterPort: 7379, Started: time.Now(),
		},
		Store: func() command.StoreFacts {
			return command.StoreFacts{InMemory: true, Policy: "noeviction", AppendFsync: "everysec"}
		},
		Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	}
	for _, f := range change {
		f(&parts)
	}
	n.Handler = pipeline.New(parts)
	n.cluster.handler = n.Handler.Handler
	n.cluster.channels = pubsub.New(pubsub.Options{Deliver: n.Deliver})
	n.cluster.monitor = feed.NewMonitor(feed.MonitorOptions{Show: n.Monitored})
	n.cluster.feed = feed.NewKeyFeed(feed.KeyFeedOptions{Store: store, Changed: n.Changed, Lost: n.Lost})
	return n
}

// session is a new connection.
func (n *node) session() *frontend.Session {
	s := &frontend.Session{ID: 5, RemoteAddr: "127.0.0.1:5000", LocalAddr: "127.0.0.1:6379", Created: time.Now()}
	s.SetProto(2)
	n.Opened(s)
	return s
}

// batchOf splits lines at blanks; a quoted argument may have blanks.
func batchOf(lines ...string) [][][]byte {
	var batch [][][]byte
	for _, line := range lines {
		var args [][]byte
		for i, part := range strings.Split(line, "'") {
			if i%2 == 1 {
				args = append(args, []byte(part))
				continue
			}
			for word := range strings.FieldsSeq(part) {
				args = append(args, []byte(word))
			}
		}
		batch = append(batch, args)
	}
	return batch
}

// serve runs a batch and returns the bytes of its replies.
func (n *node) serve(s *frontend.Session, batch [][][]byte) string {
	done := make(chan struct{})
	if !n.Serve(s, batch, func() { close(done) }) {
		<-done
	}
	out := string(s.Out.Buf)
	s.Out.Buf = s.Out.Buf[:0]
	return out
}

// run runs lines as one batch.
func (n *node) run(s *frontend.Session, lines ...string) string { return n.serve(s, batchOf(lines...)) }
