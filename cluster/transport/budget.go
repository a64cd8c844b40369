package transport

import "sync"

// budget bounds the memory of incoming long messages over all connections. A message that does not fit waits for a
// grant, in FIFO order, except that a connection which has used up its share does not block the others.
//
// A message holds its reservation from the grant until its last byte arrives, and no longer. If it were held until the
// message had been served, two nodes could deadlock.
type budget struct {
	limit, perConn int64 // bytes in total, and per connection

	mu      sync.Mutex // guards the fields below and share.used
	used    int64
	waiting []*reservation
}

// share is the memory reserved by one connection.
type share struct{ used int64 }

// reserve requests memory. onGrant is called once it is available, possibly before reserve returns.
func (r *budget) reserve(bytes int64, s *share, onGrant func()) *reservation {
	c := &reservation{bytes: bytes, share: s, onGrant: onGrant}
	r.mu.Lock()
	r.waiting = append(r.waiting, c)
	granted := r.grant()
	r.mu.Unlock()
	notifyGranted(granted)
	return c
}

// release gives up a reservation, whether or not it was granted.
func (r *budget) release(c *reservation) {
	r.mu.Lock()
	if c.granted.Load() {
		r.used -= c.bytes
		c.share.used -= c.bytes
	} else {
		for i, w := range r.waiting {
			if w == c {
				r.waiting = append(r.waiting[:i:i], r.waiting[i+1:]...)
				break
			}
		}
	}
	granted := r.grant()
	r.mu.Unlock()
	notifyGranted(granted)
}

// grant grants waiting reservations as far as the budget allows. A message larger than the budget, or than a share, is
// granted once that is otherwise unused. mu must be held.
func (r *budget) grant() (granted []*reservation) {
	for i := 0; i < len(r.waiting); {
		c := r.waiting[i]
		switch {
		case c.share.used > 0 && c.share.used+c.bytes > r.perConn:
			i++
		case r.used > 0 && r.used+c.bytes > r.limit:
			return granted
		default:
			r.used += c.bytes
			c.share.used += c.bytes
			c.granted.Store(true)
			granted = append(granted, c)
			r.waiting = append(r.waiting[:i:i], r.waiting[i+1:]...)
		}
	}
	return granted
}

func notifyGranted(granted []*reservation) {
	for _, c := range granted {
		c.onGrant()
	}
}
