package connection

import "slices"

// This file implements the invalidation table for Redis's client-side caching: which clients must be notified
// when a key changes. Start reading at [trackingTable].
//
// In the default mode, a client gets one invalidation for each key that it has read. In broadcast mode, it gets one for
// every change to a key that starts with one of its prefixes.
//
// The table does no locking or I/O and has no notion of time.

// trackingMode holds the options of CLIENT TRACKING.
type trackingMode struct {
	// Broadcast tracks all keys with the client's prefixes, rather than the keys it has read.
	Broadcast bool
	// OptIn tracks only the reads announced by CLIENT CACHING; OptOut tracks all others.
	OptIn, OptOut bool
	// NoLoop omits invalidations for the client's own writes.
	NoLoop bool
	// Redirect is the id of the client that receives the invalidations, or 0.
	Redirect uint64
	// RedirectNode is the node of the Redirect client, or "" for this node.
	RedirectNode string
}

// trackingClient is a client with tracking enabled. Between Begin and End, the trackingTable owns all fields except To,
// Announced and AfterClient. Only the client's own commands use the last two.
type trackingClient struct {
	ID uint64
	// To is opaque data of the caller.
	To any
	trackingMode
	// Prefixes holds a broadcast client's prefixes, sorted.
	Prefixes []string
	// Announced is true from CLIENT CACHING until Sessions.BeginCommand ends its effect.
	Announced bool
	// AfterClient is true if the latest command was a subcommand of CLIENT.
	AfterClient bool
	// Broken is true if the Redirect client has disconnected.
	Broken bool
}

// TracksReads reports whether the reads of the client's current command must be recorded.
func (c *trackingClient) TracksReads() bool {
	return !c.Broadcast && !(c.OptIn && !c.Announced) && !(c.OptOut && c.Announced)
}

// trackingTable maps keys to the clients that must be notified of their changes. The zero trackingTable is empty.
type trackingTable struct {
	clients  map[uint64]*trackingClient
	readers  map[string][]uint64 // sorted client ids by key; may include clients that have ended
	items    int                 // total ids in readers
	prefixes prefixIndex
}

// Begin enables tracking for a client, or changes its mode and adds prefixes.
func (t *trackingTable) Begin(c *trackingClient, m trackingMode, more []string) {
	if t.clients == nil {
		t.clients = map[uint64]*trackingClient{}
	}
	t.clients[c.ID] = c
	c.trackingMode, c.Broken = m, false
	if m.Broadcast && len(more) == 0 {
		more = []string{""}
	}
	for _, prefix := range more {
		if at, found := slices.BinarySearch(c.Prefixes, prefix); !found {
			c.Prefixes = slices.Insert(c.Prefixes, at, prefix)
			t.prefixes.add(prefix, c)
		}
	}
}

// End disables tracking for a client. Its keys are removed lazily: when they change, when their lists of readers fill
// up, or when the last client ends.
func (t *trackingTable) End(c *trackingClient) {
	for _, prefix := range c.Prefixes {
		t.prefixes.remove(prefix, c)
	}
	c.trackingMode, c.Prefixes, c.Announced, c.Broken = trackingMode{}, nil, false, false
	delete(t.clients, c.ID)
	if len(t.clients) == 0 {
		t.Forget()
	}
}

// Has reports whether tracking is enabled for a client.
func (t *trackingTable) Has(c *trackingClient) bool { return t.clients[c.ID] == c }

// Clients, Keys, Items and Prefixes return the number of tracking clients, tracked keys, (key, client) pairs and
// broadcast prefixes.
func (t *trackingTable) Clients() int  { return len(t.clients) }
func (t *trackingTable) Keys() int     { return len(t.readers) }
func (t *trackingTable) Items() int    { return t.items }
func (t *trackingTable) Prefixes() int { return len(t.prefixes.clients) }

// Read records that a client has read a key, or is about to.
func (t *trackingTable) Read(c *trackingClient, key []byte) {
	readers := t.readers[string(key)]
	at, found := slices.BinarySearch(readers, c.ID)
	if found {
		return
	}
	if t.readers == nil {
		t.readers = map[string][]uint64{}
	}
	if readers == nil {
		t.readers[string(key)] = []uint64{c.ID}
	} else {
		t.readers[string(key)] = t.prune(slices.Insert(readers, at, c.ID))
	}
	t.items++
}

// minPruned is the length from which a list of readers is pruned.
const minPruned = 8

// prune drops the clients that have ended from a full list. It leaves room for as many as remain, to amortize its cost.
func (t *trackingTable) prune(readers []uint64) []uint64 {
	if len(readers) < max(cap(readers), minPruned) {
		return readers
	}
	kept := slices.DeleteFunc(readers, func(id uint64) bool { return t.clients[id] == nil })
	t.items -= len(readers) - len(kept)
	return slices.Grow(kept, len(kept))
}

// Tracks reports whether a client's read of key is recorded, so that it is notified of the next change.
func (t *trackingTable) Tracks(c *trackingClient, key []byte) bool {
	_, found := slices.BinarySearch(t.readers[string(key)], c.ID)
	return found
}

// Changed removes and returns the clients that have read key. If author is not 0, that client is not returned and stays
// registered for the next change.
func (t *trackingTable) Changed(key string, author uint64) []*trackingClient {
	readers := t.readers[key]
	if readers == nil {
		return nil
	}
	clients := make([]*trackingClient, 0, len(readers))
	stays := false
	for _, id := range readers {
		switch c := t.clients[id]; {
		case c == nil || c.Broadcast:
		case id == author:
			stays = true
		default:
			clients = append(clients, c)
		}
	}
	t.items -= len(readers)
	if stays {
		t.readers[key] = []uint64{author}
		t.items++
	} else {
		delete(t.readers, key)
	}
	return clients
}

// Surplus returns an arbitrary key to evict if more than limit keys are tracked.
func (t *trackingTable) Surplus(limit int) (key string, ok bool) {
	if len(t.readers) > limit {
		for key = range t.readers {
			return key, true
		}
	}
	return "", false
}

// Forget removes all tracked keys.
func (t *trackingTable) Forget() { t.readers, t.items = nil, 0 }

// All calls f for every tracking client.
func (t *trackingTable) All(f func(*trackingClient)) {
	for _, c := range t.clients {
		f(c)
	}
}

// HasNoLoop reports whether a client has tracking enabled with NOLOOP.
func (t *trackingTable) HasNoLoop(id uint64) bool {
	c := t.clients[id]
	return c != nil && c.NoLoop
}
