package redis

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/frontend"
)

// manyCells is more than the store lets a transaction scan without stopping it.
const manyCells = 17_000

// fill runs commands, separated by semicolons, for the numbers from 1 to manyCells.
func (n *node) fill(s *frontend.Session, format string) {
	n.run(s, strings.Split(repeated("ping", ";"+format, manyCells), ";")...)
}

// expectCheap checks that commands scan few cells, and that their replies contain a text.
func (n *node) expectCheap(t *testing.T, s *frontend.Session, lines, want string) {
	t.Helper()
	n.cluster.stopped.Store(false)
	replies := n.replies(t, s, batchOf(strings.Split("multi;exists elsewhere;"+lines+";exec", ";")...))
	got, stopped := fmt.Sprint(replies[len(replies)-1].([]any)[1:]), n.cluster.stopped.Load()
	if !strings.Contains(got, want) || stopped {
		t.Errorf("%s: %s, want %s; expensive: %t", lines, got, want, stopped)
	}
}

func TestXinfoCountsWithoutScans(t *testing.T) {
	n, s, pass := clocked(t, 2048)
	n.cluster.store.SetStandalone(true)
	n.run(s, "xgroup create consumers g 0 mkstream", "xgroup create messages g 0 mkstream",
		"xcfgset messages idmp-maxsize 10000", "xadd messages idmp old i * f v")
	pass(50 * time.Second)
	n.fill(s, "xadd consumers %[1]d f v;xreadgroup group g c%[1]d streams consumers >")
	n.fill(s, "xgroup create groups g%d 0 mkstream")
	n.run(s, strings.Split(repeated("ping", ";xadd messages idmp p %[1]d * f v;xadd messages idmp q %[1]d * f v", 9000),
		";")...)

	n.expectCheap(t, s, "xinfo groups consumers", "consumers 17000 pending 17000 ")
	n.expectCheap(t, s, "xgroup delconsumer consumers g c1;xinfo groups consumers", "consumers 16999 pending 16999 ")
	n.expectCheap(t, s, "xinfo stream groups", " groups 17000 ")
	n.expectCheap(t, s, "xgroup create groups new 0;xinfo stream groups", " groups 17001 ")
	pass(50*time.Second - time.Millisecond)
	n.expectCheap(t, s, "xinfo stream messages", "pids-tracked 3 iids-tracked 18001 ")
	pass(time.Millisecond)
	n.expectCheap(t, s, "xinfo stream messages", "pids-tracked 2 iids-tracked 18000 ")
	pass(time.Minute)
	n.expectCheap(t, s, "xinfo stream messages", "pids-tracked 0 iids-tracked 0 ")
}

func TestXinfoCountsAnyNames(t *testing.T) {
	bothWays(t, func(t *testing.T, n *node, s *frontend.Session, _ func(time.Duration)) {
		high := strings.Repeat("\xff", 20)
		for _, group := range []string{"a", "b", "a\xff", "b\x00", high} {
			for _, consumer := range []string{"", "c", high} {
				n.serve(s, [][][]byte{
					{[]byte("xgroup"), []byte("create"), []byte("x"), []byte(group), []byte("0"), []byte("mkstream")},
					{[]byte("xgroup"), []byte("createconsumer"), []byte("x"), []byte(group), []byte(consumer)},
				})
			}
		}
		got := fmt.Sprint(n.replies(t, s, batchOf("xinfo groups x", "xinfo stream x")))
		if strings.Count(got, " consumers 3 ") != 5 || !strings.Contains(got, " groups 5 ") {
			t.Errorf("%q", got)
		}
	})
}

func TestMessageFromTwoSidesIsTrackedOnce(t *testing.T) {
	bothWays(t, func(t *testing.T, n *node, s *frontend.Session, _ func(time.Duration)) {
		n.run(s, "xadd x idmp p i * f v", "xadd x idmp p j * f v")
		n.elsewhere(t, "x", nil, func(e *object.Edit) {
			id := kind.StreamID{MS: 1 << 50}
			kind.AddEntry(e, id, [][]byte{[]byte("f"), []byte("v")}, 0)
			m, _ := kind.IdempotenceOf(nil)
			m.Remember(e, nil, kind.Message{Producer: []byte("p"), IID: []byte("i"), ID: id}, 0)
		})
		n.expectCheap(t, s, "xinfo stream x", "pids-tracked 1 iids-tracked 2 ")
	})
}

// Only a delivery that is concurrent with an acknowledgement makes the pending entries worth a scan.
func TestOtherWritersCauseNoScanOfPendingEntries(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.fill(s, "xadd x %d f v")
	last := uint64(manyCells)
	addElsewhere := func() {
		last++
		n.elsewhere(t, "x", n.object(t, "x"), func(e *object.Edit) {
			kind.AddEntry(e, kind.StreamID{MS: last}, [][]byte{[]byte("f"), []byte("v")}, 0)
		})
	}
	n.run(s, "xgroup create x g 0", "xreadgroup group g c streams x >")
	n.expectCheap(t, s, "xack x g 17000", "[1]")
	addElsewhere()
	n.expectCheap(t, s, "xpending x g", "[16999 1-0 16999-0 [[c 16999]]]")
	n.expectCheap(t, s, "xinfo groups x", "pending 16999 ")
	n.expectCheap(t, s, "xack x g 1", "[1]")
	n.expectCheap(t, s, "xreadgroup group g c streams x >", "17001-0")
	addElsewhere()
	n.expectCheap(t, s, "xpending x g", "[16999 2-0 17001-0 [[c 16999]]]")
	n.elsewhere(t, "x", n.object(t, "x"), func(e *object.Edit) {
		group := []byte("g")
		d := kind.Deliver(e.Base(), kind.GroupOf(e.Base(), group), func(*kind.StreamEntry) bool { return true })
		d.Put(e, group)
		d.PutPending(e, group, kind.Pending{Consumer: "d"})
	})
	n.expectCheap(t, s, "xpending x g", "[17000 2-0 17002-0 [[c 16999] [d 1]]]")
	n.expectCheap(t, s, "xack x g 2", "[1]")
}

func TestVoidClaimsAndDeliveriesAreRemoved(t *testing.T) {
	bothWays(t, func(t *testing.T, n *node, s *frontend.Session, _ func(time.Duration)) {
		group, p := []byte("g"), kind.Pending{Consumer: "d"}
		for key, change := range map[string]func(*object.Edit){
			"claimed": func(e *object.Edit) { kind.PutPending(e, group, kind.StreamID{MS: 1}, p) },
			"delivered": func(e *object.Edit) {
				one := func(*kind.StreamEntry) bool { return false }
				d := kind.Deliver(e.Base(), kind.GroupOf(e.Base(), group), one)
				d.Put(e, group)
				d.PutPending(e, group, p)
			},
		} {
			run := func(lines string) { n.run(s, strings.Split(strings.ReplaceAll(lines, "@", key), ";")...) }
			const read = "xreadgroup group g c count 1 streams @ >;"
			run("xadd @ 1 f v;xadd @ 2 f v;xadd @ 3 f v;xgroup create @ g 0;" + read + "ping")
			base := n.object(t, key)
			run(read + "xack @ g 1 2")
			cells := n.object(t, key).NumCells()
			n.elsewhere(t, key, base, change)
			run(read + "ping") // supersedes the other node's version of the group
			n.expectCheap(t, s, "xinfo groups "+key, "pending 1 ")
			run("xack @ g 3")
			if left := n.object(t, key).NumCells(); left != cells {
				t.Errorf("%s: %d cells, want %d", key, left, cells)
			}
		}
	})
}

func TestTrimOfAcknowledgedEntriesReadsSequentially(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.fill(s, "xadd x %d f v")
	n.run(s, "xgroup create x g 0", "xreadgroup group g c streams x >", "xack x g 1 100 101 102 9000",
		"xgroup create x h 0", "xreadgroup group h c streams x >", repeated("xack x h", "%d", 8999))
	n.expect(t, s, "xtrim x maxlen 0 acked", "4")
	allocations := testing.AllocsPerRun(3, func() { n.run(s, "xtrim x maxlen 0 acked") })
	if allocations > manyCells/4 {
		t.Errorf("%v allocations for %d pending entries", allocations, manyCells)
	}
}
