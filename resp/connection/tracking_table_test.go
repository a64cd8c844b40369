package connection

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

// A trackingTable behaves like a model that scans each client's lists of reads and prefixes.
func TestTableIsAListOfReads(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.StringOfN(rapid.SampledFrom([]rune("ab")), 0, 4, -1)
		table := &trackingTable{}
		clients := make([]*trackingClient, 6)
		// a client that ends and begins again is still notified of its earlier reads
		reads := map[uint64]map[string]bool{}
		on := map[uint64]bool{}
		for i := range clients {
			clients[i] = &trackingClient{ID: uint64(i + 1)}
		}
		some := func(t *rapid.T) *trackingClient { return rapid.SampledFrom(clients).Draw(t, "client") }
		t.Repeat(map[string]func(*rapid.T){
			"begin": func(t *rapid.T) {
				c, m := some(t), trackingMode{Broadcast: rapid.Bool().Draw(t, "broadcast")}
				if table.Has(c) {
					m.Broadcast = c.Broadcast
				}
				on[c.ID] = true
				if reads[c.ID] == nil {
					reads[c.ID] = map[string]bool{}
				}
				var more []string
				if m.Broadcast {
					more = rapid.SliceOfN(key, 0, 2).Draw(t, "prefixes")
				}
				table.Begin(c, m, more)
			},
			"end": func(t *rapid.T) {
				c := some(t)
				table.End(c)
				delete(on, c.ID)
				if len(on) == 0 {
					clear(reads)
				}
				if len(c.Prefixes) > 0 || table.Has(c) {
					t.Fatalf("%v has not ended", c)
				}
			},
			"read": func(t *rapid.T) {
				if c := some(t); table.Has(c) && c.TracksReads() {
					name := key.Draw(t, "key")
					if table.Tracks(c, []byte(name)) != reads[c.ID][name] {
						t.Fatalf("%d keeps %q: want %t", c.ID, name, reads[c.ID][name])
					}
					table.Read(c, []byte(name))
					reads[c.ID][name] = true
				}
			},
			"change": func(t *rapid.T) {
				name, author := key.Draw(t, "key"), uint64(rapid.IntRange(0, len(clients)).Draw(t, "author"))
				var want, got []uint64
				for _, id := range slices.Sorted(maps.Keys(reads)) {
					tells := on[id] && !clients[id-1].Broadcast
					if reads[id][name] && tells && id != author {
						want = append(want, id)
					}
					if !tells || id != author {
						delete(reads[id], name)
					}
				}
				for _, c := range table.Changed(name, author) {
					got = append(got, c.ID)
				}
				if !slices.Equal(got, want) {
					t.Fatalf("%q by %d is notified to %v, want %v", name, author, got, want)
				}
			},
			"broadcast": func(t *rapid.T) {
				var changes []trackedChange
				for _, name := range rapid.SliceOfN(key, 1, 6).Draw(t, "keys") {
					changes = append(changes, trackedChange{Key: name})
				}
				notified := map[string]bool{}
				table.Broadcast(changes, func(prefix string, keys []trackedChange, to []*trackingClient) {
					for i, k := range keys {
						for _, c := range to {
							notified[fmt.Sprint(c.ID, prefix, "|", k.Key)] = true
						}
						if i > 0 && keys[i-1].Key >= k.Key {
							t.Fatalf("%v is out of order", keys)
						}
					}
				})
				want := map[string]bool{}
				for _, c := range clients {
					for _, prefix := range c.Prefixes {
						for _, k := range changes {
							if strings.HasPrefix(k.Key, prefix) {
								want[fmt.Sprint(c.ID, prefix, "|", k.Key)] = true
							}
						}
					}
				}
				if !maps.Equal(notified, want) {
					t.Fatalf("notified %v, want %v", notified, want)
				}
			},
			"": func(t *rapid.T) {
				if table.Clients() != len(on) {
					t.Fatalf("%d clients, want %d", table.Clients(), len(on))
				}
				prefixes := map[string]bool{}
				for _, c := range clients {
					for _, prefix := range c.Prefixes {
						prefixes[prefix] = true
					}
				}
				if table.Prefixes() != len(prefixes) {
					t.Fatalf("%d prefixes, want %d", table.Prefixes(), len(prefixes))
				}
				items := 0
				for _, ids := range table.readers {
					items += len(ids)
				}
				if table.Items() != items || len(on) == 0 && items > 0 {
					t.Fatalf("%d items, want %d, with %d clients", table.Items(), items, len(on))
				}
			},
		})
	})
}

func TestTableDropsEndedReadersOfAnUnchangedKey(t *testing.T) {
	table, key := &trackingTable{}, []byte("k")
	var lasting []*trackingClient
	for id := range uint64(10_000) {
		c := &trackingClient{ID: id + 1}
		table.Begin(c, trackingMode{}, nil)
		table.Read(c, key)
		if id%1000 == 0 {
			lasting = append(lasting, c)
		} else {
			table.End(c)
		}
	}
	if items := table.Items(); items > 4*len(lasting) {
		t.Errorf("%d ids are kept for %d clients", items, len(lasting))
	}
	if got := table.Changed("k", 0); !slices.Equal(got, lasting) || table.Items() != 0 {
		t.Errorf("%d of %d clients are notified, and %d ids remain", len(got), len(lasting), table.Items())
	}
}
