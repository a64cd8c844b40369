package membership

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/cluster/ring"
	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

// clusterID is the id of a node's cluster as it is known and on disk, which must be the same.
func (n *node) clusterID() ClusterID {
	n.t.Helper()
	n.Membership.changes.Lock() // saved state is published slightly later
	defer n.Membership.changes.Unlock()
	n.Membership.mu.Lock()
	defer n.Membership.mu.Unlock()
	if kept, err := decode(n.disk.kept); err != nil || kept.Cluster != n.known.cluster {
		n.t.Errorf("the cluster is %v, on disk %v, %v", n.known.cluster, kept.Cluster, err)
	}
	return n.known.cluster
}

// awaitClusterID waits until nodes have the same id, and returns it.
func awaitClusterID(t *testing.T, nodes []*node) (id ClusterID) {
	t.Helper()
	await(t, "all have one cluster id", func() bool {
		id = nodes[0].clusterID()
		return id != 0 && !slices.ContainsFunc(nodes, func(n *node) bool { return n.clusterID() != id })
	})
	return id
}

func gossipAt(i int) string { return net.JoinHostPort(host(i), fmt.Sprint(gossipPort)) }

// joins configures a node as joining through seeds.
func joins(others ...int) func(*Options) {
	return func(o *Options) {
		o.Self.State, o.Join = ring.Joining, nil
		for _, i := range others {
			o.Join = append(o.Join, gossipAt(i))
		}
	}
}

// begins configures a node to found a standalone cluster.
func begins(o *Options) { o.Join = nil }

func TestClusterIDsMeet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := ClusterID(rapid.Uint64Range(0, 6).Draw(t, "a")), ClusterID(rapid.Uint64Range(0, 6).Draw(t, "b"))
		ab, ok := a.merge(b)
		ba, same := b.merge(a)
		if want := a == b || a == 0 || b == 0 || a%2 == 0 && b%2 == 0; ok != want || same != want {
			t.Fatalf("%v and %v merge: %v, the other way round %v", a, b, ok, same)
		}
		if !ok {
			if ab != a || ba != b {
				t.Fatalf("%v and %v are taken for %v and %v", a, b, ab, ba)
			}
			return
		}
		if ab != ba || ab == 0 && a+b > 0 || ab != a && ab != b {
			t.Fatalf("%v and %v become %v, the other way round %v", a, b, ab, ba)
		}
	})
}

// allHave reports whether the metadata of all that a node sees contain a text.
func (n *node) allHave(text string) bool {
	m := n.Membership
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, other := range m.alive {
		if !strings.Contains(string(other.Meta), text) {
			return false
		}
	}
	return len(m.alive) > 0
}

// A joining node adopts the cluster id of the first node that it reaches, and keeps it across a restart.
func TestJoinerTakesTheClusterID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		nodes := []*node{start(t, w, 1, nil), start(t, w, 2, joins(1)), start(t, w, 3, joins(2))}
		awaitTogether(t, nodes)
		begun := nodes[0].clusterID()
		if !begun.foundedStandalone() {
			t.Errorf("a node without others to join began %v", begun)
		}
		await(t, "all tell the others of it", func() bool {
			for _, n := range nodes {
				if !n.allHave(fmt.Sprint(begun)) {
					return false
				}
			}
			return true
		})
		stop(nodes...)
		for i := range nodes {
			nodes[i] = start(t, w, i+1, func(o *Options) { o.Storage, o.Join = nodes[i].disk, nil })
		}
		defer stop(nodes...)
		awaitTogether(t, nodes)
		if got := awaitClusterID(t, nodes); got != begun {
			t.Errorf("the cluster is %v, was %v", got, begun)
		}
	})
}

// A member that lost its directory and has no seeds founds its own cluster. The others dial its old address, and
// neither side accepts the other's state, even if it has its old id.
func TestClustersFoundedSeparately(t *testing.T) {
	for _, named := range []int{3, 4} {
		t.Run(fmt.Sprint("as node ", named), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWires()
				members := startMany(t, w, 3)
				stop(members[2])
				before := members[0].record(3)
				standalone := start(t, w, named, func(o *Options) { o.Self.Host, o.Join = host(3), nil })
				defer stop(append(members[:2], standalone)...)
				time.Sleep(10 * time.Minute) // fake time
				if got := standalone.Records(); len(got) != 1 || standalone.sees(members[0]) {
					t.Errorf("the node that began anew knows %v", got)
				}
				for _, n := range members[:2] {
					if got := n.Records(); len(got) != 3 || got[2] != before || n.sees(standalone) {
						t.Errorf("a member knows %v", got)
					}
					if err := n.Learn(standalone.Encoded()); !errors.Is(err, ErrOtherCluster) {
						t.Errorf("learning from the other cluster ends with %v", err)
					}
				}
				for n, other := range map[*node]int{members[0]: 3, members[1]: 3, standalone: 1} {
					if !n.logged("a node was refused", "with join, on an empty directory", gossipAt(other)) {
						t.Errorf("the log does not tell of node %d:\n%s", other, &n.log)
					}
					lines := strings.Count(n.log.String(), "refused")
					if lines > 2*11 || strings.Contains(n.log.String(), "incompatible") {
						t.Errorf("in ten minutes there are %d lines, or some in memberlist's words:\n%s", lines, &n.log)
					}
				}
			})
		})
	}
}

// Nodes with each other as seeds may both found the cluster, as in a partition. Their clusters merge.
func TestClustersBegunTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		w.partition([]string{host(1), host(2)}, []string{host(3), host(4)})
		var nodes []*node
		for i := range 4 {
			nodes = append(nodes, start(t, w, i+1, joins(1, 2, 3, 4)))
		}
		defer stop(nodes...)
		awaitTogether(t, nodes[:2])
		awaitTogether(t, nodes[2:])
		for _, i := range []int{1, 3} {
			if err := nodes[i-1].Set(id(i), func(r Record) Record { r.State = ring.Member; return r }); err != nil {
				t.Fatal(err)
			}
		}
		one, other := awaitClusterID(t, nodes[:2]), awaitClusterID(t, nodes[2:])
		if one == other || one.foundedStandalone() || other.foundedStandalone() {
			t.Errorf("the two sides began %v and %v", one, other)
		}
		w.heal()
		awaitTogether(t, nodes)
		if got := awaitClusterID(t, nodes); got != min(one, other) {
			t.Errorf("of %v and %v the cluster has become %v", one, other, got)
		}
	})
}

// found starts nodes that name some seeds, and has the first found a cluster.
func found(t *testing.T, w *wires, numbers []int, seeds ...int) (nodes []*node) {
	t.Helper()
	for _, i := range numbers {
		nodes = append(nodes, start(t, w, i, joins(seeds...)))
	}
	foundWith(t, nodes)
	return nodes
}

func foundWith(t *testing.T, nodes []*node) ClusterID {
	t.Helper()
	awaitTogether(t, nodes)
	first := nodes[0]
	if err := first.Set(first.options.Self.ID, func(r Record) Record { r.State = ring.Member; return r }); err != nil {
		t.Fatal(err)
	}
	return awaitClusterID(t, nodes)
}

// A node of another cluster gets the address of a member or a seed, and perhaps the id that is derived from it.
func TestAnotherClusterGetsAnAddress(t *testing.T) {
	for _, c := range []struct{ address, id int }{{3, 13}, {2, 13}, {3, 3}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWires()
				one, other := found(t, w, []int{1, 2, 3}, 1, 2), found(t, w, []int{11, 12}, 11, 12)
				oneID, otherID := one[0].clusterID(), other[0].clusterID()
				stop(one[c.address-1])
				one = slices.Delete(one, c.address-1, c.address)
				other = append(other, start(t, w, c.id, func(o *Options) {
					joins(11, 12)(o)
					o.Self.Host, o.Self.Store = host(c.address), 13
					o.Storage = &disk{kept: other[0].Encoded()}
				}))
				stop(one[0])
				one[0] = start(t, w, 1, func(o *Options) { joins(1, 2)(o); o.Storage = one[0].disk })
				defer stop(slices.Concat(one, other)...)
				time.Sleep(10 * time.Minute) // fake time
				if got := awaitClusterID(t, one); got != oneID || one[0].IsCompatible(otherID) {
					t.Errorf("the first cluster is %v, was %v", got, oneID)
				}
				if got := awaitClusterID(t, other); got != otherID {
					t.Errorf("the other cluster is %v, was %v", got, otherID)
				}
				for _, n := range slices.Concat(one, other) {
					if got := n.Records(); len(got) != 3 {
						t.Errorf("a node knows %v", got)
					}
				}
				if one[0].sees(other[0]) || other[0].sees(one[0]) {
					t.Error("the clusters gossip with each other")
				}
				if !one[0].logged("a node was refused", "it is of another cluster") {
					t.Errorf("the log does not tell of the other cluster:\n%s", &one[0].log)
				}
			})
		})
	}
}

// All seeds return empty, and found a cluster before the other members reach them. The two merge, including a member
// that names none of those seeds.
func TestSeedsReturnEmpty(t *testing.T) {
	for range 8 { // either id may be the smaller
		synctest.Test(t, func(t *testing.T) {
			w := newWires()
			nodes := append(found(t, w, []int{1, 2, 3}, 1, 2), start(t, w, 4, joins(3)))
			awaitTogether(t, nodes)
			before := awaitClusterID(t, nodes)
			rebuilt := func(r Record) Record { r.Generation = 1; return r }
			if err := errors.Join(nodes[0].Set(id(1), rebuilt), nodes[1].Set(id(2), rebuilt)); err != nil {
				t.Fatal(err)
			}
			awaitTogether(t, nodes)
			stop(nodes[:2]...)
			w.partition([]string{host(1), host(2)}, []string{host(3), host(4)})
			for i := range 2 {
				nodes[i] = start(t, w, i+1, func(o *Options) {
					joins(1, 2)(o)
					o.Self.Store += 100
					o.Events.Superseded = func() { t.Error("the lost store supersedes the new one") }
				})
			}
			defer stop(nodes...)
			anew := foundWith(t, nodes[:2])
			w.heal()
			awaitTogether(t, nodes)
			if got := awaitClusterID(t, nodes); got != min(before, anew) {
				t.Errorf("of %v and %v the cluster has become %v", before, anew, got)
			}
		})
	}
}

// A node can conclude that there is no cluster only after it has dialed all its seeds.
func TestAllSeedsAreAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		w.partition([]string{host(1)}, []string{host(2), host(3)})
		nodes := []*node{start(t, w, 2, joins(3, 1)), start(t, w, 3, joins(2, 1))}
		defer stop(nodes...)
		awaitTogether(t, nodes)
		if nodes[0].SeedsDialed() {
			t.Error("it takes all seeds for called while one may yet answer")
		}
		await(t, "all seeds were called", nodes[0].SeedsDialed)
	})
}

// A node whose seeds belong to two clusters joins one of them, and leaks no state between them.
func TestSeedsOfTwoClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		one := []*node{start(t, w, 1, begins), start(t, w, 2, joins(1))}
		other := []*node{start(t, w, 3, begins), start(t, w, 4, joins(3))}
		awaitTogether(t, one)
		awaitTogether(t, other)
		joiner := start(t, w, 5, joins(2, 4))
		one = append(one, joiner)
		defer stop(append(one, other...)...)
		awaitTogether(t, one)
		time.Sleep(10 * time.Minute) // fake time
		if !together(one) || !together(other) {
			t.Errorf("the clusters know %v and %v", one[0].Records(), other[0].Records())
		}
		if !joiner.logged("a node was refused", "it is of another cluster") {
			t.Errorf("the log does not tell of the other cluster:\n%s", &joiner.log)
		}
	})
}

// Records saved before clusters had ids are accepted, and their nodes agree on an id.
func TestRecordsWithoutClusterID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		nodes := startMany(t, w, 3)
		stop(nodes...)
		for i, n := range nodes {
			n.disk.kept = Encode(n.Records())
			nodes[i] = start(t, w, i+1, func(o *Options) { o.Storage = n.disk })
		}
		defer stop(nodes...)
		if first := nodes[0].clusterID(); first == 0 || nodes[2].clusterID() != first {
			t.Errorf("the nodes start as %v and %v, and would refuse each other", first, nodes[2].clusterID())
		}
		awaitTogether(t, nodes)
		if got := awaitClusterID(t, nodes); got.foundedStandalone() {
			t.Errorf("the cluster is %v", got)
		}
	})
}

// A formerly standalone node is notified if its seeds belong to another cluster, whether they respond at once or later.
func TestStandaloneMeetsAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		standalone := start(t, w, 2, begins)
		stop(standalone)
		var loggedAt atomic.Int64
		standalone = start(t, w, 2, func(o *Options) {
			o.Storage, o.Join, o.Events.OtherCluster = standalone.disk, []string{gossipAt(1)},
				func() { loggedAt.Add(1) }
		})
		time.Sleep(time.Minute) // fake time
		if loggedAt.Load() != 0 {
			t.Error("it was told of another cluster although nobody answers")
		}
		first := start(t, w, 1, begins)
		defer stop(first)
		await(t, "it is told", func() bool { return loggedAt.Load() > 0 })
		stop(standalone)
		o := options(w, 2)
		o.Storage, o.Transport = standalone.disk, w.open(host(2), gossipPort)
		o.Logger = standalone.options.Logger
		if _, err := Start(o); !errors.Is(err, ErrOtherCluster) || !strings.Contains(err.Error(), gossipAt(1)) {
			t.Errorf("starting again ends with %v", err)
		}
		time.Sleep(time.Minute) // of the bubble's fake clock: memberlist does not wait for its probes
		if got := first.Records(); len(got) != 1 {
			t.Errorf("the other cluster knows %v", got)
		}
	})
}

// Members stay in their cluster if a seed belongs to another one, as a node that lost its directory does.
func TestMembersMeetAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		var loggedAt atomic.Int64
		tells := func(o *Options) { o.Events.OtherCluster = func() { loggedAt.Add(1) } }
		nodes := []*node{
			start(t, w, 1, func(o *Options) { begins(o); tells(o) }),
			start(t, w, 2, func(o *Options) { joins(1, 3)(o); tells(o) }),
		}
		awaitTogether(t, nodes)
		other := start(t, w, 3, begins)
		defer stop(append(nodes, other)...)
		await(t, "the other was called", func() bool {
			return nodes[1].logged("a node was refused", "it is of another cluster")
		})
		time.Sleep(time.Minute) // of the bubble's fake clock
		if loggedAt.Load() != 0 {
			t.Error("a member takes its cluster for one that is to be given up")
		}
	})
}

// A standalone node whose seeds have no cluster yet makes them join its own.
func TestStandaloneMeetsJoiners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		standalone := start(t, w, 1, begins)
		begun := standalone.clusterID()
		stop(standalone)
		nodes := []*node{nil, start(t, w, 2, joins(1, 3)), start(t, w, 3, joins(1, 2))}
		awaitTogether(t, nodes[1:])
		nodes[0] = start(t, w, 1, func(o *Options) { o.Storage, o.Join = standalone.disk, []string{gossipAt(2)} })
		defer stop(nodes...)
		awaitTogether(t, nodes)
		if got := awaitClusterID(t, nodes); got != begun {
			t.Errorf("the cluster is %v, was %v", got, begun)
		}
	})
}
