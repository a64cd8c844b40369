package metadata

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"
)

// rows is a disk.
type rows struct {
	kept map[string][]byte
	full bool
}

var errFull = errors.New("full")

func (r *rows) Load(visit func(string, []byte) error) error {
	for _, key := range slices.Sorted(maps.Keys(r.kept)) {
		if err := visit(key, r.kept[key]); err != nil {
			return err
		}
	}
	return nil
}

func (r *rows) Save(keep map[string][]byte, remove []string) error {
	if r.full {
		return errFull
	}
	maps.Copy(r.kept, keep)
	for _, key := range remove {
		delete(r.kept, key)
	}
	return nil
}

// net is a set of nodes. Those that are down receive no requests.
type net struct {
	t     *testing.T
	nodes map[string]*Register
	disks map[string]*rows
	away  map[string]bool
	now   time.Duration
	work  sync.WaitGroup
}

type peersOf struct {
	*net
	id string
}

func (p peersOf) Connected() (ids []string, all bool) {
	for _, id := range slices.Sorted(maps.Keys(p.nodes)) {
		if id != p.id && !p.away[id] && !p.away[p.id] {
			ids = append(ids, id)
		}
	}
	return ids, len(ids) == len(p.nodes)-1
}

func (p peersOf) Leads() bool { return true }

func (p peersOf) Ask(id string, message []byte) ([]byte, error) {
	return p.nodes[id].Serve(p.id, message)
}

func (p peersOf) AskResponsive(id string, message []byte) ([]byte, error) { return p.Ask(id, message) }

func newNet(t *testing.T, ids ...string) *net {
	n := &net{
		t: t, nodes: map[string]*Register{}, disks: map[string]*rows{}, away: map[string]bool{}, now: 1e6 * time.Hour,
	}
	for _, id := range ids {
		n.disks[id] = &rows{kept: map[string][]byte{}}
		n.open(id)
	}
	return n
}

func (n *net) open(id string) {
	n.t.Helper()
	r, err := Open(Options{
		Storage: n.disks[id], Peers: peersOf{n, id}, Go: n.work.Go, Logger: slog.New(slog.DiscardHandler),
		Stamp: func() uint64 { return uint64(n.now.Milliseconds()) << 16 },
	})
	if err != nil {
		n.t.Fatal(err)
	}
	n.nodes[id] = r
}

// back reconnects a node to all others.
func (n *net) back(id string) {
	delete(n.away, id)
	ids, _ := peersOf{n, id}.Connected()
	for _, other := range ids {
		n.nodes[id].Up(other)
		n.nodes[other].Up(id)
	}
	n.work.Wait()
}

func text(r *Register) string {
	out := ""
	for _, s := range r.List("") {
		out += fmt.Sprintf("%s=%s ", s.Name, s.Value)
	}
	return out
}

func (n *net) check(want string) {
	n.t.Helper()
	for id, r := range n.nodes {
		if got := text(r); got != want {
			n.t.Errorf("node %s has %q, want %q", id, got, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestChangesAreEverywhere(t *testing.T) {
	n := newNet(t, "a", "b", "c")
	must(t, n.nodes["a"].Set("user/alice", []byte("1")))
	must(t, n.nodes["b"].Set("user/bob", []byte("1")))
	must(t, n.nodes["b"].Set("user/alice", []byte("2")))
	n.check("user/alice=2 user/bob=1 ")
	must(t, n.nodes["c"].Delete("user/alice"))
	n.check("user/bob=1 ")
	must(t, n.nodes["c"].Replace("user/", Change{Name: "user/carol", Value: []byte("1")}))
	n.check("user/carol=1 ")
	must(t, n.nodes["a"].DeleteAll("us"))
	must(t, n.nodes["a"].Set("user/bob", []byte("3")))
	n.check("user/bob=3 ")
	n.open("b")
	n.check("user/bob=3 ")
}

// What was deleted while a node was down stays deleted, even if only that node had it.
func TestRecoveredNodeResurrectsNothing(t *testing.T) {
	n := newNet(t, "a", "b", "c")
	must(t, n.nodes["a"].Set("user/alice", []byte("1")))
	must(t, n.nodes["a"].Set("function/f", []byte("1")))
	n.away["c"] = true
	must(t, n.nodes["c"].Set("function/g", []byte("1")))
	must(t, n.nodes["c"].Set("config/x", []byte("1")))
	n.now += time.Second
	must(t, n.nodes["a"].Delete("user/alice"))
	must(t, n.nodes["b"].DeleteAll("function/"))
	n.back("c")
	n.check("config/x=1 ")
}

// Tombstones are reaped when all nodes have them, and not before.
func TestTombstonesAreReaped(t *testing.T) {
	n := newNet(t, "a", "b", "c")
	must(t, n.nodes["a"].Set("user/alice", []byte("1")))
	must(t, n.nodes["a"].Set("user/bob", []byte("1")))
	n.away["c"] = true
	must(t, n.nodes["a"].Delete("user/alice"))
	forget := func() {
		ids, _ := peersOf{n, "a"}.Connected()
		n.nodes["a"].reap(ids)
		n.work.Wait()
	}
	n.now += 2 * reapAfter
	n.away["c"] = false // it is connected, and has not yet learned
	forget()
	n.check("user/bob=1 ")
	if len(n.disks["a"].kept) != 2 {
		t.Fatalf("node a has forgotten too early: %q", n.disks["a"].kept)
	}
	forget()
	for id, disk := range n.disks {
		if len(disk.kept) != 1 {
			t.Errorf("node %s keeps %q", id, disk.kept)
		}
	}
	must(t, n.nodes["c"].Delete("user/bob"))
	forget()
	if len(n.disks["a"].kept) != 1 {
		t.Error("a new mark was forgotten")
	}
}

func TestSubscribers(t *testing.T) {
	n := newNet(t, "a", "b")
	must(t, n.nodes["a"].Set("user/alice", []byte("1")))
	must(t, n.nodes["a"].Set("config/x", []byte("1")))
	var notified []string
	n.nodes["b"].Subscribe("user/", func(changes []Change) {
		line := ""
		for _, c := range changes {
			line += fmt.Sprintf("%s=%s %t;", c.Name, c.Value, c.Deleted)
		}
		notified = append(notified, line)
	})
	must(t, n.nodes["a"].Set("config/x", []byte("2")))
	must(t, n.nodes["b"].Set("user/bob", []byte("1")))
	must(t, n.nodes["a"].Replace("user/", Change{Name: "user/carol", Value: []byte("1")},
		Change{Name: "user/bob", Value: []byte("2")}))
	must(t, n.nodes["a"].Delete("user/nobody"))
	want := []string{
		"user/alice=1 false;", "user/bob=1 false;", "user/alice= true;user/bob=2 false;user/carol=1 false;",
	}
	if !slices.Equal(notified, want) {
		t.Errorf("notified %q, want %q", notified, want)
	}
}

func TestRefusals(t *testing.T) {
	n := newNet(t, "a", "b")
	must(t, n.nodes["a"].Set("x", []byte("1")))
	n.disks["a"].full = true
	if err := n.nodes["a"].Set("x", []byte("2")); !errors.Is(err, ErrNotKept) || !errors.Is(err, errFull) {
		t.Errorf("a full disk: %v", err)
	}
	if err := n.nodes["b"].Set("x", make([]byte, MaxValue+1)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a value too large: %v", err)
	}
	n.check("x=1 ")
	must(t, n.nodes["b"].Set("x", []byte("3"))) // a cannot keep it
	n.disks["a"].full = false
	n.back("a")
	n.check("x=3 ")
}
