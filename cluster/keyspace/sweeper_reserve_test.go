package keyspace

import (
	"testing"

	"github.com/kindredkv/kindred/engine"
)

func TestTheReserveForTombstones(t *testing.T) {
	for _, c := range []struct {
		name  string
		sizes []int // of keys whose tombstones take 60 bytes
		want  engine.TombstoneReserve
	}{
		{"no keys", nil, engine.TombstoneReserve{}},
		{"counters", []int{50}, engine.TombstoneReserve{Bytes: 1500, Fixed: true}},
		{"medium keys", []int{120}, engine.TombstoneReserve{Bytes: 750}},
		{"large keys", []int{180, 5000}, engine.TombstoneReserve{}},
		{"both", []int{60, 5000}, engine.TombstoneReserve{Bytes: 750}},
	} {
		var f footprints
		for _, size := range c.sizes {
			f.add(size, 60)
		}
		if got := f.reserveFor(100); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}
