package cache

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func TestOffers(t *testing.T) {
	c, err := New(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	w := c.NewWriter()
	var o Offers
	longer := func(offered, cached Record) bool { return len(offered) > len(cached) }
	key := object.Key{Name: "k"}
	offer := func(row string, seen uint64) { o.Add(key, NewRecord(key, 1, []byte(row)), seen) }
	expect := func(what, want string) {
		t.Helper()
		o.Take(w, longer)
		got := ""
		if r := c.Get(key); r != nil {
			got = string(r.Row())
		}
		if got != want || o.Some() {
			t.Errorf("%s: the cache has %q, want %q; some wait: %t", what, got, want, o.Some())
		}
	}
	o.Write(key, 5)
	offer("old", o.Committed())
	expect("read before a batch was committed", "")
	o.Commit(5)
	offer("new", o.Committed())
	expect("read after it", "new")
	offer("less", 5)
	offer("no", 5)
	expect("what is better stays", "less")
	o.Clear(6)
	offer("what is gone", 5)
	expect("read before all was removed", "less")
}

// Readers ask the writer to see to their offers before some have to be dropped.
func TestManyOffers(t *testing.T) {
	var o Offers
	asked := 0
	for i := range 2 * mostOffers {
		key := object.Key{Name: fmt.Sprint(i)}
		if o.Add(key, NewRecord(key, 1, nil), 0) {
			asked++
		}
	}
	if len(o.waiting) != mostOffers || asked <= mostOffers || asked >= 2*mostOffers {
		t.Errorf("%d wait, the writer was asked %d times", len(o.waiting), asked)
	}
}
