package pubsub

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/internal/glob"
	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

// want is a subscription in the model.
type want struct {
	who  int
	kind Kind
	name string
}

// A table, and a filter that receives its changes, agree with a plain list of subscriptions.
func TestTableIsAListOfSubscriptions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringOfN(rapid.SampledFrom([]rune("aab*?[]\\-")), 0, 5, -1)
		table, filter := &topicTable{}, &topicFilter{}
		subscribers := make([]*Subscriber, 12)
		for i := range subscribers {
			subscribers[i] = &Subscriber{To: i}
		}
		model := map[want]bool{}
		topics := func(k Kind) map[string]int {
			m := map[string]int{}
			for w := range model {
				if w.kind == k {
					m[w.name]++
				}
			}
			return m
		}
		t.Repeat(map[string]func(*rapid.T){
			"subscribe": func(t *rapid.T) {
				w := want{
					rapid.IntRange(0, len(subscribers)-1).Draw(t, "who"),
					Kind(rapid.IntRange(0, int(kinds)-1).Draw(t, "kind")), name.Draw(t, "name"),
				}
				before := topics(w.kind)[w.name]
				added, first := table.Subscribe(subscribers[w.who], w.kind, w.name)
				if added == model[w] || first != (before == 0) {
					t.Fatalf("%v: added %v, first %v, %d before", w, added, first, before)
				}
				if model[w] = true; first {
					filter.Apply(filterChangeOf(w.kind, w.name, false))
				}
			},
			"unsubscribe": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip("nobody is subscribed") // skips only this step: rapid draws another
				}
				all := slices.SortedFunc(maps.Keys(model), func(a, b want) int { return compareWants(a, b) })
				w := rapid.SampledFrom(all).Draw(t, "subscription")
				removed, last := table.Unsubscribe(subscribers[w.who], w.kind, w.name)
				delete(model, w)
				if left := topics(w.kind)[w.name]; !removed || last != (left == 0) {
					t.Fatalf("%v: removed %v, last %v, %d left", w, removed, last, left)
				}
				if again, _ := table.Unsubscribe(subscribers[w.who], w.kind, w.name); again {
					t.Fatalf("%v was removed twice", w)
				}
				if last {
					filter.Apply(filterChangeOf(w.kind, w.name, true))
				}
			},
			"": func(t *rapid.T) {
				for k := range kinds {
					if want, got := len(topics(k)), table.Len(k); got != want {
						t.Fatalf("%d topics of kind %d, want %d", got, k, want)
					}
				}
				for i, s := range subscribers {
					for k := range kinds {
						var names []string
						for w := range model {
							if w.who == i && w.kind == k {
								names = append(names, w.name)
							}
						}
						got := s.Names(k)
						slices.Sort(names)
						slices.Sort(got)
						if !slices.Equal(names, got) || s.Count(k) != len(names) {
							t.Fatalf("subscriber %d has %q, want %q", i, got, names)
						}
					}
				}
				for _, kind := range []Kind{Channel, Shard} {
					channel := name.Draw(t, "channel")
					checkWanted(t, table, filter, model, kind, channel)
				}
			},
		})
	})
}

func compareWants(a, b want) int {
	return slices.Compare([]string{fmt.Sprint(a.who, a.kind), a.name}, []string{fmt.Sprint(b.who, b.kind), b.name})
}

// checkWanted compares the subscribers that get a message.
func checkWanted(t *rapid.T, table *topicTable, filter *topicFilter, model map[want]bool, kind Kind, channel string) {
	expected, got := map[want]int{}, map[want]int{}
	for w := range model {
		if w.kind == kind && w.name == channel || w.kind == Pattern && kind == Channel && glob.Match(w.name, channel) {
			expected[w]++
		}
	}
	table.Wanted(kind, []byte(channel), func(topic *Topic) {
		for _, s := range topic.Subscribers {
			got[want{s.To.(int), topic.Kind, topic.Name}]++
		}
	})
	if !maps.Equal(expected, got) {
		t.Fatalf("%q goes to %v, want %v", channel, got, expected)
	}
	if filter.Wants(kind, []byte(channel)) != (len(expected) > 0) {
		t.Fatalf("the filter of %v is wrong about %q", model, channel)
	}
}

// The cost of a publish does not grow with unrelated channels and patterns.
func BenchmarkWanted(b *testing.B) {
	for _, n := range []int{1, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			table := &topicTable{}
			for i := range n {
				table.Subscribe(&Subscriber{}, Channel, fmt.Sprint("channel:", i))
				table.Subscribe(&Subscriber{}, Pattern, fmt.Sprint("pattern:", i, ":*"))
			}
			channel := []byte("channel:0")
			b.ReportAllocs()
			for b.Loop() {
				table.Wanted(Channel, channel, func(*Topic) {})
			}
		})
	}
}
