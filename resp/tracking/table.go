package tracking

import "slices"

// Mode is how a client is told of changes.
type Mode struct {
	// Broadcast tells it of all keys that begin with a prefix, in place of those that it has read.
	Broadcast bool
	// OptIn has only those reads count that it announces, OptOut all but those.
	OptIn, OptOut bool
	// NoLoop leaves out what it changes itself.
	NoLoop bool
	// Redirect is the client that is told in its place; 0 for none.
	Redirect uint64
	// RedirectNode is the node of that client; empty for this one.
	RedirectNode string
}

// Client is a client that is told of changes. All but To belongs to the Table from Begin to End.
type Client struct {
	ID uint64
	// To is the owner's.
	To any
	Mode
	// Prefixes are those of a broadcasting client, in order.
	Prefixes []string
	// Announced says that OptIn or OptOut speaks of the next read.
	Announced bool
	// Reads says that what the command under way reads counts.
	Reads bool
	// Broken says that the client which it redirects to is gone.
	Broken bool
}

// Counts reports whether a read of the client counts.
func (c *Client) Counts() bool {
	return !c.Broadcast && !(c.OptIn && !c.Announced) && !(c.OptOut && c.Announced)
}

// Table leads from keys to the clients that are told of their changes. The zero Table is empty.
type Table struct {
	clients  map[uint64]*Client
	readers  map[string][]uint64 // of keys, by the clients' numbers, in order. Some may be of clients that have ended.
	items    int                 // in readers
	prefixes prefixes
}

// Begin has a client told from now on, or told in another mode and of more prefixes.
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

// End has a client told no more. What it has read is forgotten when it changes, or with the last client.
func (t *Table) End(c *Client) {
	for _, prefix := range c.Prefixes {
		t.prefixes.remove(prefix, c)
	}
	c.Mode, c.Prefixes, c.Announced, c.Broken = Mode{}, nil, false, false
	if delete(t.clients, c.ID); len(t.clients) == 0 {
		t.Forget()
	}
}

// Has reports whether a client is told of changes.
func (t *Table) Has(c *Client) bool { return t.clients[c.ID] == c }

// Clients are how many clients are told of changes, Keys how many keys those that do not broadcast have read, Items how many each has, together, and
// Prefixes how many prefixes the others have.
func (t *Table) Clients() int  { return len(t.clients) }
func (t *Table) Keys() int     { return len(t.readers) }
func (t *Table) Items() int    { return t.items }
func (t *Table) Prefixes() int { return len(t.prefixes.clients) }

// Read notes that a client has read a key, or is about to.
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

// Keeps reports whether a client is told of the next change of a key because it has read it.
func (t *Table) Keeps(c *Client, key []byte) bool {
	_, found := slices.BinarySearch(t.readers[string(key)], c.ID)
	return found
}

// Changed takes the clients that have read a key which has changed. They are told once. Only author, if not 0, is not told, and is to hear of the next change.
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

// Surplus is some key that was read, when there are more than so many.
func (t *Table) Surplus(most int) (key string, ok bool) {
	if len(t.readers) > most {
		for key = range t.readers {
			return key, true
		}
	}
	return "", false
}

// Forget forgets what was read.
func (t *Table) Forget() { t.readers, t.items = nil, 0 }

// All calls f with every client that is told of changes.
func (t *Table) All(f func(*Client)) {
	for _, c := range t.clients {
		f(c)
	}
}

// KnowsItself reports whether a client is told of changes, but not of its own.
func (t *Table) KnowsItself(id uint64) bool {
	c := t.clients[id]
	return c != nil && c.NoLoop
}
