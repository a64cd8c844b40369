package btree

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// version is a tree and what it should hold.
type version struct {
	tree *Tree
	want map[string]string
}

func (v version) check(t *testing.T, rng *rand.Rand) {
	t.Helper()
	keys := slices.Sorted(maps.Keys(v.want))
	if got := v.tree.Len(); got != int64(len(keys)) {
		t.Fatalf("%d entries, want %d", got, len(keys))
	}
	from := fmt.Sprint(rng.IntN(10_000))
	var got []string
	visit := func(key string, value []byte) bool {
		got = append(got, key)
		return string(value) == v.want[key]
	}
	v.tree.Descend(from, visit)
	slices.Reverse(got)
	if rank := v.tree.Rank(from); rank != int64(len(got)) {
		t.Fatalf("rank %d, but %d entries below", rank, len(got))
	}
	v.tree.Ascend(from, visit)
	if !slices.Equal(got, keys) {
		t.Fatalf("scans found %d of %d entries", len(got), len(keys))
	}
	for i := 0; i < len(keys); i += 1 + rng.IntN(50) {
		key, _, _ := v.tree.At(int64(i))
		if value, ok := v.tree.Get(key); key != keys[i] || !ok || string(value) != v.want[key] {
			t.Fatalf("rank %d has %.20q, want %.20q", i, key, keys[i])
		}
	}
}

// change writes or deletes a random or sequential run of keys, some with long names or values.
func (v version) change(rng *rand.Rand) {
	if rng.IntN(5) == 0 {
		keys := slices.Sorted(maps.Keys(v.want))
		keep := rng.IntN(3)
		for _, key := range keys[rng.IntN(len(keys)+1)*min(keep, 1):] {
			if rng.IntN(10) >= keep {
				v.tree.Delete(key)
				delete(v.want, key)
			}
		}
		return
	}
	n, stride := rng.IntN(10_000), []int{1, -1, 7919}[rng.IntN(3)]
	padding := strings.Repeat("5", []int{0, 0, 50, 1500, 5000}[rng.IntN(5)])
	v.tree.Expect(n % 2 * n)
	for range rng.IntN(300) {
		n = (n + stride + 10_000) % 10_000
		key, value := fmt.Sprintf("%s%04d", padding, n), strings.Repeat("v", rng.IntN(40))
		if rng.IntN(100) == 0 {
			value = strings.Repeat("w", rng.IntN(3*maxBytes))
		}
		v.tree.Set(key, []byte(value))
		v.want[key] = value
	}
}

func source(rows map[PageID][]byte) Source {
	return func(buf []byte, _ uint64, id PageID) ([]byte, error) {
		if rows[id] == nil {
			return nil, nil
		}
		return append(buf, rows[id]...), nil
	}
}

// archiveOf returns an argument of Checkpoint.Archive that copies the rows as they are.
func archiveOf(rows map[PageID][]byte) func(Time, []*Tree) Source {
	return func(Time, []*Tree) Source { return source(maps.Clone(rows)) }
}

// archive is a copy of the rows that may be read only while one of its readers is pinned.
type archive struct {
	rows    map[PageID][]byte
	taken   Time
	readers []*Tree
}

func (a *archive) closed() bool { return !slices.ContainsFunc(a.readers, (*Tree).Pinned) }

func (a *archive) read(buf []byte, file uint64, id PageID) ([]byte, error) {
	if a.closed() {
		return nil, errors.New("the archive is closed")
	}
	return source(a.rows)(buf, file, id)
}

// measure returns the number and the size of a subtree's resident pages.
func measure(n *node) (pages int, size int64) {
	p := n.page.Load()
	if p == nil {
		return 0, 0
	}
	for _, c := range p.children {
		n, bytes := measure(c.node)
		pages, size = pages+n, size+bytes
	}
	return pages + 1, size + p.size()
}

// Pinned versions and saved ones hold what they held, whatever is written, forked, saved and evicted meanwhile.
func TestFileIsLikeAMap(t *testing.T) { checkFile(t, version.change, 150) }

func checkFile(t *testing.T, change func(version, *rand.Rand), steps int) {
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 0))
		rows := map[PageID][]byte{}
		newPool := func(admit func() bool) *Pool {
			return &Pool{Read: source(rows), Fail: func(err error) { t.Fatal(err) }, Admit: admit, Short: admit}
		}
		pool := newPool(func() bool { return rng.IntN(3) > 0 })
		f, want := pool.Open(1), map[string]string{}
		openOldest := archiver(rows)
		changeAndShed := func(v version) {
			for change(v, rng); rng.IntN(4) == 0; change(v, rng) {
				v.tree.shed()
			}
		}
		write := func() {
			w := f.Writable()
			changeAndShed(version{w, want})
			f.Commit(w)
		}
		var pinned []version
		for range steps {
			switch rng.IntN(8) {
			case 0:
				pinned = append(pinned, version{f.Pin(), maps.Clone(want)})
			case 1:
				all := rng.IntN(2) == 0
				pinned = slices.DeleteFunc(pinned, func(v version) bool {
					v.check(t, rng)
					ends := all || rng.IntN(2) == 0
					if ends {
						v.tree.Unpin()
					}
					return ends
				})
			case 2:
				for range 5 {
					f.Evict(1 + rng.IntN(300))
				}
			case 3:
				base := f.Pin()
				fork := base.Fork()
				pinned = append(pinned, version{base, maps.Clone(want)})
				changeAndShed(version{fork, want})
				f.Evict(1000)
				f.Evict(1000)
				f.Commit(fork)
			case 4:
				c, then, saved := f.Checkpoint(), maps.Clone(want), rng.IntN(4) > 0
				if rng.IntN(2) == 0 {
					write()
				}
				c.Archive(openOldest)
				if saved {
					c.Write(func(id PageID, page []byte) { rows[id] = bytes.Clone(page) },
						func(id PageID, tail []byte) { rows[id] = slices.Concat(rows[id], tail) })
					maps.DeleteFunc(rows, func(_ PageID, page []byte) bool { return page == nil })
					stored := newPool(func() bool { return true }).Open(1).Pin()
					version{stored, then}.check(t, rng)
					if pages, _ := measure(stored.root); pages != max(len(rows), 1) {
						t.Fatalf("seed %d: %d rows for %d pages", seed, len(rows), pages)
					}
				}
				f.EndCheckpoint(c, saved)
			default:
				write()
			}
			PrefetchRoots([]*File{f}, true)
			if _, size := measure(f.current.root); size != pool.Resident.Load() {
				t.Fatalf("seed %d: %d bytes are resident, %d accounted for", seed, size, pool.Resident.Load())
			}
		}
		version{f.Pin(), want}.check(t, rng)
	}
}

// archiver returns an argument for Checkpoint.Archive that uses the oldest archive that will do.
func archiver(rows map[PageID][]byte) func(Time, []*Tree) Source {
	var archives []*archive
	return func(since Time, readers []*Tree) Source {
		archives = slices.DeleteFunc(archives, (*archive).closed)
		i := slices.IndexFunc(archives, func(a *archive) bool { return since != 0 && a.taken > since })
		if i < 0 {
			i, archives = len(archives), append(archives, &archive{rows: maps.Clone(rows), taken: Now()})
		}
		archives[i].readers = append(archives[i].readers, readers...)
		return archives[i].read
	}
}

func TestSlowReaderKeepsNoSavedPages(t *testing.T) {
	rows := map[PageID][]byte{}
	f := (&Pool{Read: source(rows), Admit: func() bool { return true }}).Open(1)
	rewrite := func(value string) {
		w := f.Writable()
		for i := range 1000 {
			w.Set(fmt.Sprint(i), bytes.Repeat([]byte(value), 500))
		}
		f.Commit(w)
		c := f.Checkpoint()
		c.Archive(archiveOf(rows))
		c.Write(func(id PageID, page []byte) { rows[id] = bytes.Clone(page) }, nil)
		f.EndCheckpoint(c, true)
	}
	rewrite("a")
	reader := f.Pin()
	rewrite("b")
	value, _ := reader.Get("7")
	if _, size := measure(reader.root); size > 1000*500/10 || value[0] != 'a' {
		t.Errorf("the reader holds %d bytes, and reads %.1s", size, value)
	}
}

func TestPagesAreDense(t *testing.T) {
	const entries, size = 50_000, 2 + 10 + 20 + 4
	for name, stride := range map[string]uint32{"ascending": 1, "descending": 1<<32 - 1, "scattered": 2654435761} {
		tree := New()
		for i := range uint32(entries) {
			tree.Set(fmt.Sprintf("%010d", (i+1)*stride), make([]byte, 20))
		}
		if _, bytes := measure(tree.root); bytes > entries*size*13/10 {
			t.Errorf("%s: %d bytes for an entry of %d", name, bytes/entries, size)
		}
	}
}

func TestShortSequencesAreDense(t *testing.T) {
	const size = 2 + 10 + 20 + 4
	tree := New()
	for entries := int64(1); entries < 5000; entries++ {
		tree.Set(fmt.Sprintf("%010d", entries), make([]byte, 20))
		if _, bytes := measure(tree.root); entries > maxEntries && bytes > entries*size*13/10 {
			t.Fatalf("%d entries of %d bytes take %d", entries, size, bytes)
		}
	}
}

func TestPagesShrinkWithTheirEntries(t *testing.T) {
	const entries = 20_000
	for name, shrink := range map[string]func(tree *Tree, i int){
		"shorter values": func(tree *Tree, i int) { tree.Set(coldKey(i), make([]byte, 100)) },
		"fewer entries": func(tree *Tree, i int) {
			if i < entries*6/10 {
				tree.Delete(coldKey(i))
			}
		},
	} {
		tree := New()
		for i := range entries {
			tree.Set(coldKey(i), make([]byte, 300))
		}
		_, before := measure(tree.root)
		for i := range entries {
			shrink(tree, i)
		}
		if _, after := measure(tree.root); after > before*55/100 || after != tree.grown {
			t.Errorf("%s: %d of %d bytes remain, and %d are accounted for", name, after, before, tree.grown)
		}
	}
}

func FuzzDecodePage(f *testing.F) {
	tree := New()
	for i := range 200 {
		if i%99 == 0 {
			f.Add(appendPage(nil, tree.root.page.Load()))
		}
		tree.Set(fmt.Sprint(i), []byte("v"))
	}
	f.Add([]byte("\x01\x00\x01\x00a" + "\x01\x01\x01bv" + "\x02\x01\x00a"))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := decodePage(b)
		if err != nil {
			return
		}
		if p.tail == nil && !bytes.Equal(appendPage(nil, p), b) {
			t.Fatal("the page encodes differently")
		}
		if again, err := decodePage(appendPage(nil, p)); err != nil || again.live != p.live {
			t.Fatal("the page does not survive being stored whole:", err)
		}
		for i := range p.slots {
			if at, found := p.search(p.key(i)); !found || at != i {
				t.Fatalf("entry %d is not found", i)
			}
		}
	})
}

// A cursor's writes are right whether they follow a read of the same key, of another, or none.
func TestCursorIsLikeAMap(t *testing.T) {
	c, want, rng := Cursor{Tree: New()}, map[string]string{}, rand.New(rand.NewPCG(1, 2))
	for i := range 60_000 {
		key := fmt.Sprint(rng.IntN(8000))
		switch rng.IntN(4) {
		case 0:
			c.Get(key)
		case 1:
			key, _, _ = c.At(rng.Int64N(c.Len() + 1))
		case 2:
			c.Get(key + "5")
		}
		if i%100 == 0 {
			c.Tree = c.Fork()
		}
		if rng.IntN(60_000) < i {
			c.Delete(key)
			delete(want, key)
		} else {
			want[key] = fmt.Sprintf("%0300d", i)
			c.Set(key, []byte(want[key]))
		}
	}
	for rank, key := range slices.Sorted(maps.Keys(want)) {
		if got, value, _ := c.At(int64(rank)); got != key || string(value) != want[key] {
			t.Fatalf("rank %d has %q, want %q", rank, got, key)
		}
	}
	if c.Len() != int64(len(want)) {
		t.Errorf("%d entries, want %d", c.Len(), len(want))
	}
}
