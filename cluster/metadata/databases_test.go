package metadata

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/cluster/membership"
	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

// After any swaps the mapping is a permutation, and swapping a pair twice changes nothing.
func TestDatabases(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var d *Databases
		var model [256]uint8
		for i := range model {
			model[i] = uint8(i)
		}
		for range rapid.IntRange(0, 20).Draw(t, "exchanges") {
			a, b := rapid.Uint8().Draw(t, "a"), rapid.Uint8().Draw(t, "b")
			if err := (&membership.Databases{Version: 1, Stored: d.swapped(a, b)}).Validate(); err != nil {
				t.Fatal(err)
			}
			if again := d.Swap(a, b).Swap(a, b); again == nil != (d == nil) || d != nil && *again != *d {
				t.Fatalf("%d and %d exchanged twice: %v, want %v", a, b, again, d)
			}
			d = d.Swap(a, b)
			model[a], model[b] = model[b], model[a]
		}
		for db, stored := range model {
			if d.Stored(uint8(db)) != stored || d.Shown(stored) != uint8(db) {
				t.Fatalf("database %d is stored as %d, want %d; that is shown as %d",
					db, d.Stored(uint8(db)), stored, d.Shown(stored))
			}
		}
	})
}

func FuzzDecodeDatabases(f *testing.F) {
	f.Add(appendDatabases(nil, membership.Databases{Version: 7, Stored: []byte{1, 0}}))
	f.Add([]byte("12345678\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		d, err := decodeDatabases(b)
		if err == nil && string(appendDatabases(nil, d)) != string(b) {
			t.Errorf("%q is decoded as %v", b, d)
		}
	})
}
