package engine

import (
	"fmt"
	"iter"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/runs"
)

// After each batch, cached runs match the store, wherever the collection was changed.
func TestRunsFollowTheStore(t *testing.T) {
	if testing.Short() {
		t.Skip("it has one goroutine")
	}
	for _, of := range []object.Kind{object.List, object.ZSet, object.Stream} {
		t.Run(of.String(), func(t *testing.T) {
			used, shown := 0, 0
			rapid.Check(t, func(rt *rapid.T) {
				o := testOptions(t, disktest.New())
				o.InlineBytes = 0
				s := open(t, o)
				defer closeStore(t, s)
				c := ends{t: rt, tb: t, store: s, key: object.Key{Name: "k"}, kind: of}
				for range rapid.IntRange(1, 40).Draw(rt, "phases") {
					change := rapid.SampledFrom([]func(){
						c.addFirst, c.addLast, c.removeFirst, c.removeFirst, c.removeLast, c.removeLast,
						c.elsewhere, c.look, c.look,
					}).Draw(rt, "change")
					for range rapid.SampledFrom([]int{1, 3, 5, 200}).Draw(rt, "times") {
						change()
					}
					applier, readers := c.check()
					used, shown = used+applier, shown+readers
				}
			})
			if used == 0 || shown == 0 {
				t.Errorf("%d runs were made for the shard and %d for readers", used, shown)
			}
		})
	}
}

// ends is a collection of numbers that grows and shrinks at its ends.
type ends struct {
	t     *rapid.T
	tb    testing.TB
	store *Store
	key   object.Key
	kind  object.Kind
	held  []int // in order
}

func (c *ends) do(f func(e *object.Edit)) {
	do(c.tb, c.store, c.key, func(access *Access) { f(access.Edit(c.key)) })
}

// name is that of the cell of a number.
func (c *ends) name(n int) object.CellName {
	b := fmt.Appendf([]byte{byte(c.kind)}, "%08d", 50_000_000+n)
	if c.kind == object.Stream {
		b = fmt.Appendf(b, "%08d", 0) // an ID is 16 bytes
	}
	return object.CellName(b)
}

func (c *ends) add(n int) {
	at, there := slices.BinarySearch(c.held, n)
	if !there {
		c.held = slices.Insert(c.held, at, n)
	}
	c.do(func(e *object.Edit) {
		if c.kind == object.ZSet {
			kind.SetScore(e, []byte(strconv.Itoa(n)), float64(n))
		} else {
			e.Put(c.name(n), []byte(strconv.Itoa(n)))
		}
	})
}

func (c *ends) addFirst() {
	if len(c.held) == 0 {
		c.add(0)
		return
	}
	c.add(c.held[0] - 10)
}

func (c *ends) addLast() {
	if len(c.held) == 0 {
		c.add(0)
		return
	}
	c.add(c.held[len(c.held)-1] + 10)
}

func (c *ends) remove(e *object.Edit, name object.CellName) {
	if c.kind == object.ZSet {
		kind.RemoveScored(e, []byte(name[1:]))
	} else {
		e.Remove(name)
	}
}

func (c *ends) removeFirst() { c.removeEnd(0, kind.Ascend, "") }

func (c *ends) removeLast() {
	c.removeEnd(len(c.held)-1, kind.Descend, "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff")
}

// removeEnd removes the first element of a scan, which must have the given index.
func (c *ends) removeEnd(
	index int, walk func(*object.Object, object.Kind, kind.SortKey) iter.Seq[kind.SortKey], from kind.SortKey,
) {
	if len(c.held) == 0 {
		return
	}
	want := c.held[index]
	c.held = slices.Delete(c.held, index, index+1)
	c.do(func(e *object.Edit) {
		for spot := range walk(e.Object(), c.kind, from) {
			name := object.CellName([]byte{byte(c.kind)}) + object.CellName(spot)
			wanted := c.name(want)
			if c.kind == object.ZSet {
				name = name[:1] + object.CellName(spot.Member())
				wanted = name[:1] + object.CellName(strconv.Itoa(want))
			}
			if name != wanted {
				c.t.Fatalf("the end is %q, want %q", name, wanted)
			}
			c.remove(e, name)
			return
		}
		c.t.Fatalf("no element, want %d", want)
	})
}

// elsewhere adds an element between others, or removes one.
func (c *ends) elsewhere() {
	if len(c.held) == 0 {
		return
	}
	n := c.held[rapid.IntRange(0, len(c.held)-1).Draw(c.t, "at")] + rapid.IntRange(0, 9).Draw(c.t, "beside")
	at, there := slices.BinarySearch(c.held, n)
	if !there {
		c.add(n)
		return
	}
	c.held = slices.Delete(c.held, at, at+1)
	c.do(func(e *object.Edit) {
		if c.kind == object.ZSet {
			kind.RemoveScored(e, []byte(strconv.Itoa(n)))
		} else {
			e.Remove(c.name(n))
		}
	})
}

// look reads from an end of the collection in a view, several times, and checks the result.
func (c *ends) look() {
	n := rapid.SampledFrom([]int{1, 3, 20, 300}).Draw(c.t, "elements")
	back := rapid.Bool().Draw(c.t, "back")
	var want []int
	for i := range min(n, len(c.held)) {
		if back {
			i = len(c.held) - 1 - i
		}
		want = append(want, c.held[i])
	}
	for range rapid.IntRange(1, 4).Draw(c.t, "reads") {
		var got []int
		inView(c.tb, c.store, c.key, func(access *Access) {
			got = nil
			walk, from := kind.Ascend, kind.SortKey("")
			if back {
				walk, from = kind.Descend, kind.MaxSortKey
			}
			for spot := range walk(access.Object(c.key), c.kind, from) {
				if len(got) == n {
					break
				}
				got = append(got, c.number(spot))
			}
		})
		if !slices.Equal(got, want) {
			c.t.Fatalf("a reader finds %d, want %d", got, want)
		}
	}
}

// number returns the number of the element with a sort key.
func (c *ends) number(spot kind.SortKey) int {
	text := string(spot[:min(8, len(spot))])
	if c.kind == object.ZSet {
		text = spot.Member()
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		c.t.Fatal(err)
	}
	if c.kind != object.ZSet {
		n -= 50_000_000
	}
	return n
}

// inView reads in a view.
func inView(t testing.TB, s *Store, key object.Key, fn func(*Access)) {
	t.Helper()
	task, done := &Task{Slot: key.Slot(), Func: funcOf(fn)}, make(chan struct{})
	if !s.Read([]*Task{task}, func() { close(done) }) {
		<-done
	}
	if task.Err != nil {
		t.Fatal(task.Err)
	}
}

// check compares the runs with the stored rows, and returns how many the shard and the readers have.
func (c *ends) check() (applier, readers int) {
	b := c.store.shards.Batch(c.key.Slot())
	c.store.shards.AwaitBatches() // what readers have offered is taken
	for _, in := range []struct {
		count *int
		each  func(func(causal.Time, *runs.Run)) int
	}{{&applier, b.Runs.Each}, {&readers, b.Reading.Each}} {
		total := 0
		bytes := in.each(func(at causal.Time, r *runs.Run) {
			*in.count++
			total += c.compare(at, r)
		})
		if total != bytes {
			c.t.Fatalf("the shard counts %d bytes, has %d", bytes, total)
		}
	}
	return applier, readers
}

// compare compares a run with the rows of the store, and returns its bytes.
func (c *ends) compare(at causal.Time, r *runs.Run) int {
	var inMemory, stored []string
	low, high, bytes := r.Extent()
	r.Each(low, false, func(cell *object.Cell) bool {
		inMemory = append(inMemory, fmt.Sprintf("%q %v", cell.Name, cell.Versions))
		return true
	})
	size := 0
	rows := c.store.keys.Rows(row.Generation{Slot: c.key.Slot(), At: at}, func(err error) { c.t.Fatal(err) })
	rows.Each(low, func(cell *object.Cell) bool {
		if cell.Name >= high {
			return false
		}
		stored = append(stored, fmt.Sprintf("%q %v", cell.Name, cell.Versions))
		size += runs.RowSize(cell.Name, cell.Versions)
		return true
	})
	if !slices.Equal(inMemory, stored) {
		c.t.Fatalf("the run from %q to %q has %s, the store %s", low, high, inMemory, stored)
	}
	if size != bytes {
		c.t.Fatalf("the run counts %d bytes, has %d", bytes, size)
	}
	return bytes
}

// TestScansAreConsistent pops and pushes one list element per batch while others scan the list. The elements are too
// large for one run, so scans continue past its end. Every scan must find the same number.
func TestScansAreConsistent(t *testing.T) {
	const elements, rounds = 24, 200
	o := testOptions(t, disktest.New())
	o.CacheBytes = 64 << 20
	s := open(t, o)
	defer closeStore(t, s)
	key := object.Key{Name: "k"}
	name := func(n int) object.CellName {
		return object.CellName(fmt.Appendf([]byte{byte(object.List)}, "%08d", 50_000_000+n))
	}
	value := func(n int) []byte { return fmt.Appendf(nil, "%050000d", n) }
	do(t, s, key, func(access *Access) {
		for n := range elements {
			access.Edit(key).Put(name(n), value(n))
		}
	})
	for range runs.ReadersAfter + 1 {
		inView(t, s, key, func(access *Access) {
			for range kind.Items(access.Object(key), kind.Left, "") {
			}
		})
	}
	s.shards.AwaitBatches() // a first run is there, whether or not later ones are made between two writes
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				var found []int
				inView(t, s, key, func(access *Access) {
					found = nil
					for it := range kind.Items(access.Object(key), kind.Left, "") {
						n, _ := strconv.Atoi(string(it.Value()))
						found = append(found, n)
					}
				})
				for i := range found {
					if len(found) != elements || found[i] != found[0]+i {
						t.Errorf("found %d", found)
						return
					}
				}
			}
		})
	}
	shown := 0
	for round := 1; round <= rounds; round++ {
		if n := s.shards.Batch(key.Slot()).Reading.Find(row.Generation{At: generationOf(t, s, key)}); n != nil {
			shown++
		}
		do(t, s, key, func(access *Access) {
			e := access.Edit(key)
			e.Remove(name(round - 1))
			e.Put(name(elements+round-1), value(elements+round-1))
		})
		if round%4 == 0 {
			runtime.Gosched()
		}
	}
	close(stop)
	readers.Wait()
	if shown == 0 {
		t.Error("no run was ever made")
	}
}

func generationOf(t *testing.T, s *Store, key object.Key) causal.Time {
	t.Helper()
	o, err := s.Get(key)
	if err != nil || o == nil || o.Outline == nil {
		t.Fatalf("the object is %v, %v", o, err)
	}
	return o.Outline.Generation
}
