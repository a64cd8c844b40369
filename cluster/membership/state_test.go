package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// A push/pull repairs missed broadcasts: the summaries differ, and the nodes send each other their records.
func TestSummariesDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startMany(t, newWires(), 5)
		defer stop(nodes...)
		time.Sleep(time.Minute) // of the bubble's fake clock: broadcasts that are still under way
		for i, zone := range map[int]string{1: "one", 4: "four"} {
			nodes[i-1].setZone(i, zone)
			nodes[i-1].queue.Reset()
		}
		await(t, "all know both", func() bool { return together(nodes) })
		if nodes[2].record(1).Zone != "one" || nodes[2].record(4).Zone != "four" {
			t.Errorf("node 3 knows %v and %v", nodes[2].record(1), nodes[2].record(4))
		}
	})
}

// A stable cluster sends no records, however many there are.
func TestRestCostsTheSame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		nodes := startMany(t, w, 3)
		defer stop(nodes...)
		rest := func() int64 {
			time.Sleep(time.Minute) // of the bubble's fake clock: broadcasts that are still under way
			before := w.sent.Load()
			time.Sleep(5 * time.Minute) // of the bubble's fake clock
			return w.sent.Load() - before
		}
		few := rest()
		var gone []Record
		for i := range 300 {
			r := record(1000 + i)
			r.State = ring.Removed // nobody looks for them
			gone = append(gone, r)
		}
		if err := nodes[0].Learn(Encode(gone)); err != nil {
			t.Fatal(err)
		}
		await(t, "all know the records", func() bool {
			for _, n := range nodes {
				if len(n.Records()) != 3+len(gone) {
					return false
				}
			}
			return true
		})
		await(t, "nothing to pass on", func() bool {
			return nodes[0].queue.NumQueued()+nodes[1].queue.NumQueued()+nodes[2].queue.NumQueued() == 0
		})
		if many := rest(); many > few+few/4 {
			t.Errorf("with 300 records more %d bytes were sent in five minutes, before %d", many, few)
		}
	})
}

// A member that restarts without its directory may still be sent a broadcast of its own record. Taking that for the
// whole cluster, it would find nobody to bootstrap from, and serve alone.
func TestBlankNodeLearnsAllMembersAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		nodes := startMany(t, w, 3)
		own := nodes[0].record(3)
		own.Version += 10
		stop(nodes[2])
		w.partition([]string{host(3)}, []string{host(1), host(2)})
		blank := start(t, w, 3, func(o *Options) { o.Self.State = ring.Joining })
		defer stop(nodes[0], nodes[1], blank)
		for _, r := range []Record{nodes[0].record(1), own} {
			(&delegate{blank.Membership}).NotifyMsg(Encode([]Record{r}))
			synctest.Wait()
		}
		if known := blank.Records(); len(known) != 1 || known[0].State != ring.Joining {
			t.Errorf("its ring is %+v", known)
		}
		w.heal()
		awaitTogether(t, []*node{nodes[0], nodes[1], blank})
	})
}

// A node that waits for a cluster hears of its founding by a broadcast, and must not found another.
func TestBlankNodeAsksForTheMembersThatItHearsOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		var nodes []*node
		for i := range 3 {
			nodes = append(nodes, start(t, w, i+1, func(o *Options) { o.Self.State = ring.Joining }))
		}
		defer stop(nodes...)
		awaitTogether(t, nodes)
		if err := nodes[0].Set(id(1), func(r Record) Record { r.State = ring.Member; return r }); err != nil {
			t.Fatal(err)
		}
		time.Sleep(500 * time.Millisecond) // fake time, well below the interval of push/pull
		if !together(nodes) {
			t.Errorf("nodes 2 and 3 know %+v and %+v", nodes[1].record(1), nodes[2].record(1))
		}
	})
}
