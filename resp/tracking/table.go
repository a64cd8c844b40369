package tracking

import "slices"

// Mode holds the options of CLIENT TRACKING.
type Mode struct {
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

// Client is a client with tracking enabled. Between Begin and End, the Table owns all fields except To.
type Client struct {
	ID uint64
	// To is opaque data of the caller.
	To any
	Mode
	// Prefixes holds a broadcast client's prefixes, sorted.
	Prefixes []string
	// Announced is true if CLIENT CACHING applies to the next command.
	Announced bool
	// Reads is true if the running command's reads are tracked.
	Reads bool
	// Broken is true if the Redirect client has disconnected.
	Broken bool
}

// TracksReads reports whether the client's next reads must be recorded.
func (c *Client) TracksReads() bool {
	return !c.Broadcast && !(c.OptIn && !c.Announced) && !(c.OptOut && c.Announced)
}

// Table maps keys to the clients that must be notified of their changes. The zero Table is empty.
type Table struct {
	clients  map[uint64]*Client
	readers  map[string][]uint64 // sorted client ids by key; may include clients that have ended
	items    int                 // total ids in readers
	prefixes prefixes
}

// Begin enables tracking for a client, or changes its mode and adds prefixes.
func (t *Table) Begin(c *Client, m Mode, more []string) {
	if t.clients == nil {
		t.clients = map[uint64]*Client{}
	}
	t.clients[c.ID] = c
	c.Mode, c.Broken = m, false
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

// End disables tracking for a client. Its keys are removed lazily: when they change, or when the last client ends.
func (t *Table) End(c *Client) {
	for _, prefix := range c.Prefixes {
		t.prefixes.remove(prefix, c)
	}
	c.Mode, c.Prefixes, c.Announced, c.Broken = Mode{}, nil, false, false
	delete(t.clients, c.ID)
	if len(t.clients) == 0 {
		t.Forget()
	}
}

// Has reports whether tracking is enabled for a client.
func (t *Table) Has(c *Client) bool { return t.clients[c.ID] == c }

// Clients, Keys, Items and Prefixes return the number of tracking clients, tracked keys, (key, client) pairs and
// broadcast prefixes.
func (t *Table) Clients() int  { return len(t.clients) }
func (t *Table) Keys() int     { return len(t.readers) }
func (t *Table) Items() int    { return t.items }
func (t *Table) Prefixes() int { return len(t.prefixes.clients) }

// Read records that a client has read a key, or is about to.
func (t *Table) Read(c *Client, key []byte) {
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
		t.readers[string(key)] = slices.Insert(readers, at, c.ID)
	}
	t.items++
}

// Tracks reports whether a client's read of key is recorded, so that it is notified of the next change.
func (t *Table) Tracks(c *Client, key []byte) bool {
	_, found := slices.BinarySearch(t.readers[string(key)], c.ID)
	return found
}

// Changed removes and returns the clients that have read key. If author is not 0, that client is not returned and stays
// registered for the next change.
func (t *Table) Changed(key string, author uint64) []*Client {
	readers := t.readers[key]
	if readers == nil {
		return nil
	}
	clients := make([]*Client, 0, len(readers))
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
func (t *Table) Surplus(limit int) (key string, ok bool) {
	if len(t.readers) > limit {
		for key = range t.readers {
			return key, true
		}
	}
	return "", false
}

// Forget removes all tracked keys.
func (t *Table) Forget() { t.readers, t.items = nil, 0 }

// All calls f for every tracking client.
func (t *Table) All(f func(*Client)) {
	for _, c := range t.clients {
		f(c)
	}
}

// HasNoLoop reports whether a client has tracking enabled with NOLOOP.
func (t *Table) HasNoLoop(id uint64) bool {
	c := t.clients[id]
	return c != nil && c.NoLoop
}
