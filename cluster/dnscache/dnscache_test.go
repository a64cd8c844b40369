package dnscache

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type fakeStore struct {
	entries sync.Map
	writes  atomic.Int64
}

func (s *fakeStore) LoadMeta(name string) []byte {
	value, _ := s.entries.Load(name)
	entry, _ := value.([]byte)
	return entry
}

func (s *fakeStore) WriteMeta(name string, value []byte) error {
	s.entries.Store(name, value)
	s.writes.Add(1)
	return nil
}

// answer is a Resolver that responds to every query alike.
type answer struct {
	after     time.Duration
	addresses string
	err       error
	queries   atomic.Int64
}

func (a *answer) LookupNetIP(context.Context, string, string) (all []netip.Addr, err error) {
	a.queries.Add(1)
	time.Sleep(a.after) // fake time
	for field := range strings.FieldsSeq(a.addresses) {
		all = append(all, netip.MustParseAddr(field))
	}
	return all, a.err
}

// run starts a Cache on a store, and describes its first lookup. It returns when the query has ended.
func run(t *testing.T, store *fakeStore, dns *answer) string {
	c, began := New(store, dns), time.Now()
	defer c.Close()
	addresses, err := c.Lookup(t.Context(), "node")
	result := fmt.Sprint(addresses, " ", err, " after ", time.Since(began))
	time.Sleep(dns.after) // fake time
	synctest.Wait()
	return result
}

func TestLookupsOfSuccessiveRuns(t *testing.T) {
	failed := &net.DNSError{Name: "node", Err: "server misbehaving", IsTemporary: true}
	absent := &net.DNSError{Name: "node", Err: "no such host", IsNotFound: true}
	synctest.Test(t, func(t *testing.T) {
		var store fakeStore
		for i, step := range []struct {
			dns    *answer
			want   string
			writes int64
		}{
			{&answer{after: time.Minute, err: failed}, "[] lookup node: server misbehaving after 1m0s", 0},
			{&answer{after: 5 * time.Second, addresses: "::1 ::ffff:10.0.0.1"}, "[::1 10.0.0.1] <nil> after 5s", 1},
			{&answer{addresses: "10.0.0.1 ::1"}, "[10.0.0.1 ::1] <nil> after 0s", 1},
			{&answer{err: failed}, "[::1 10.0.0.1] <nil> after 0s", 1},
			{&answer{after: time.Minute, err: failed}, "[::1 10.0.0.1] <nil> after 250ms", 1},
			{&answer{after: 100 * time.Millisecond, addresses: "10.0.0.2"}, "[10.0.0.2] <nil> after 100ms", 2},
			{&answer{after: time.Second, addresses: "10.0.0.3"}, "[10.0.0.2] <nil> after 250ms", 3},
			{&answer{err: absent}, "[] lookup node: no such host after 0s", 3},
			{&answer{err: failed}, "[10.0.0.3] <nil> after 0s", 3},
		} {
			if got := run(t, &store, step.dns); got != step.want || store.writes.Load() != step.writes {
				t.Errorf("step %d: %s, %d writes; want %s, %d", i, got, store.writes.Load(), step.want, step.writes)
			}
		}
	})
}

func TestLookupsShareAQueryThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var store fakeStore
		run(t, &store, &answer{addresses: "10.0.0.1"})
		dns := &answer{after: time.Minute, addresses: "10.0.0.2"}
		c, began := New(&store, dns), time.Now()
		for range 10 {
			if got, err := c.Lookup(t.Context(), "node"); fmt.Sprint(got, err) != "[10.0.0.1] <nil>" {
				t.Fatal(got, err)
			}
		}
		if waited := time.Since(began); waited != staleAfter || dns.queries.Load() != 1 {
			t.Errorf("%d queries, and a wait of %s", dns.queries.Load(), waited)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got, err := c.Lookup(ctx, "other"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a name without earlier addresses has %v, %v", got, err)
		}
		if got, err := c.Lookup(ctx, "10.0.0.9"); fmt.Sprint(got, err) != "[10.0.0.9] <nil>" {
			t.Errorf("an address has %v, %v", got, err)
		}

		c.Close()
		time.Sleep(2 * dns.after) // fake time
		if n := store.writes.Load(); n != 1 {
			t.Errorf("%d writes after Close", n-1)
		}
	})
}
