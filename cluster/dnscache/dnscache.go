// Package dnscache resolves the names of nodes. While DNS fails or hangs, it answers with the last addresses of a name,
// as in RFC 8767. Those are in the store, so a node that restarts during an outage finds its cluster too.
package dnscache

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// staleAfter is how long a query runs before the last addresses are used. It continues, and replaces them when it ends.
const staleAfter = 250 * time.Millisecond

// prefix begins the names of the metadata entries. Each has the addresses of a host, separated by blanks.
const prefix = "dns/"

// Store keeps the addresses.
type Store interface {
	LoadMeta(name string) []byte
	WriteMeta(name string, value []byte) error
}

// Resolver is the part of net.Resolver that a Cache uses.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Cache is safe for concurrent use.
type Cache struct {
	store    Store
	resolver Resolver
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	saving   sync.Mutex // held while the store is written

	mu      sync.Mutex // guards queries
	queries map[string]*query
}

// query is shared by the lookups of a host. Its results are set before done is closed.
type query struct {
	began     time.Time
	done      chan struct{}
	addresses []netip.Addr
	err       error
}

// New returns a Cache, which must be closed before the store.
func New(store Store, resolver Resolver) *Cache {
	ctx, cancel := context.WithCancel(context.Background())
	return &Cache{store: store, resolver: resolver, ctx: ctx, cancel: cancel, queries: map[string]*query{}}
}

// Lookup returns the addresses of a host, which may be one itself. An answer that the name does not exist is returned
// as the error, whatever addresses it has had.
func (c *Cache) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if address, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{address}, nil
	}
	last, q := c.load(host), c.ask(host)
	var late <-chan time.Time
	if len(last) > 0 {
		late = time.After(staleAfter - time.Since(q.began))
	}
	select {
	case <-q.done:
		if q.err == nil || len(last) == 0 || isNotFound(q.err) {
			return slices.Clone(q.addresses), q.err
		}
	case <-late:
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: "no answer in time", IsTimeout: true, UnwrapErr: ctx.Err()}
	}
	return last, nil
}

func isNotFound(err error) bool {
	e, ok := errors.AsType[*net.DNSError](err)
	return ok && e.IsNotFound
}

// ask returns the running query for a host, or starts one.
func (c *Cache) ask(host string) *query {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.queries[host]
	if q == nil {
		q = &query{began: time.Now(), done: make(chan struct{})}
		c.queries[host] = q
		go c.run(host, q)
	}
	return q
}

func (c *Cache) run(host string, q *query) {
	q.addresses, q.err = c.resolver.LookupNetIP(c.ctx, "ip", host)
	for i := range q.addresses {
		q.addresses[i] = q.addresses[i].Unmap()
	}
	c.mu.Lock()
	delete(c.queries, host)
	c.mu.Unlock()
	close(q.done)
	if q.err == nil {
		c.save(host, q.addresses)
	}
}

func (c *Cache) load(host string) (addresses []netip.Addr) {
	for field := range strings.FieldsSeq(string(c.store.LoadMeta(prefix + host))) {
		if address, err := netip.ParseAddr(field); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// save ignores a mere change of order, which many servers make in every answer.
func (c *Cache) save(host string, addresses []netip.Addr) {
	c.saving.Lock()
	defer c.saving.Unlock()
	if c.ctx.Err() != nil || slices.Equal(sorted(addresses), sorted(c.load(host))) {
		return
	}
	var entry []byte
	for _, address := range addresses {
		entry = append(address.AppendTo(entry), ' ')
	}
	_ = c.store.WriteMeta(prefix+host, entry) // the store reports its own failure
}

func sorted(addresses []netip.Addr) []netip.Addr {
	return slices.SortedFunc(slices.Values(addresses), netip.Addr.Compare)
}

// Close ends the queries. The store is not written afterwards.
func (c *Cache) Close() {
	c.saving.Lock()
	defer c.saving.Unlock()
	c.cancel()
}
