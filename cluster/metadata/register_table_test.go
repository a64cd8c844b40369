package metadata

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// randomItem draws one of few keys, so that names, prefixes and versions often meet.
func randomItem(rng *rand.Rand) keyed {
	names := []string{"", "a", "a/", "a/x", "a/y", "a/x/1", "b/x", "c"}
	key, version := names[rng.IntN(len(names))], 1+rng.Uint64N(12)
	switch rng.IntN(4) {
	case 0:
		key = string(prefixMark) + key
		return keyed{key, newItem(key, version, false, nil)}
	case 1:
		key = string(nameMark) + key
		return keyed{key, newItem(key, version, false, nil)}
	}
	key = string(nameMark) + key
	return keyed{key, newItem(key, version, true, fmt.Append(nil, rng.IntN(3)))}
}

func contents(t *table) (out []string) {
	t.items.Scan(func(k string, i item) bool {
		out = append(out, fmt.Sprintf("%s@%d %t %s", k, i.version, i.set, i.value))
		return true
	})
	return out
}

// All nodes come to one table, in whatever order they learn of changes, how often, and if they are told what others made of them.
func TestOrderDoesNotMatter(t *testing.T) {
	for seed := range uint64(3000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		items := make([]keyed, 1+rng.IntN(12))
		for i := range items {
			items[i] = randomItem(rng)
		}
		one, other := newTable(), newTable()
		for _, k := range items {
			one.take(k)
		}
		rng.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		for _, k := range append(items, items[rng.IntN(len(items))]) {
			other.take(k)
		}
		if !slices.Equal(contents(one), contents(other)) || one.sum != other.sum || one.marks != other.marks {
			t.Fatalf("seed %d: %q (marks %d) and %q (marks %d)", seed, contents(one), one.marks, contents(other), other.marks)
		}
	}
}

// Two tables are made equal by pages, and what was there at neither is there at neither.
func TestPagesMakeEqual(t *testing.T) {
	pull := func(to, from *table) (pages int) {
		for after, more := "", true; more; more = after != "" {
			asked := to.page(after)
			p, err := parsePage(asked.encode(nil))
			if err != nil {
				t.Fatal(err)
			}
			items, reached := from.beyond(p)
			if items, err = parseItems(appendItems(nil, items)); err != nil {
				t.Fatal(err)
			}
			for _, k := range items {
				to.take(k)
			}
			after = reached
			pages++
		}
		return pages
	}
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 1))
		a, b := newTable(), newTable()
		for _, side := range []*table{a, b} {
			for range rng.IntN(12) {
				side.take(randomItem(rng))
			}
		}
		pull(a, b)
		pull(b, a)
		if !slices.Equal(contents(a), contents(b)) {
			t.Fatalf("seed %d: %q and %q", seed, contents(a), contents(b))
		}
	}
	a, b := newTable(), newTable()
	for i := range 3 * pageKeys {
		key := fmt.Sprintf("=%06d", i)
		k := keyed{key, newItem(key, 1, true, make([]byte, 600))}
		if b.take(k); i%2 == 0 {
			a.take(k)
		}
	}
	if pages := pull(a, b); pages < 4 || a.sum != b.sum {
		t.Errorf("%d pages, and %d of %d items", pages, a.items.Len(), b.items.Len())
	}
}

func FuzzParse(f *testing.F) {
	f.Add(appendItems(nil, []keyed{{"=a", newItem("=a", 1, true, []byte("v"))}, {"*b", newItem("*b", 2, false, nil)}}))
	f.Add((&page{after: "=a", upTo: "=c", have: map[string]seen{"=b": {1, 2}}}).encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = parsePage(b)
		items, err := parseItems(b)
		if err != nil {
			return
		}
		table := newTable()
		for _, k := range items {
			table.take(k)
		}
		again, err := parseItems(appendItems(nil, items))
		if err != nil || len(again) != len(items) {
			t.Errorf("%d items are %d when they are read again: %v", len(items), len(again), err)
		}
	})
}
