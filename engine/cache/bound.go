package cache

import "math/bits"

// While the cache has room nothing needs to be decided, and ristretto's books would cost more than all else that is
// done here. So records are unlisted at first: the cache only adds up what they cost. When that comes to seven eighths
// of the bound the cache is crowded, until it is cleared. Ristretto then hears of look-ups and of new records, and a
// goroutine tells it of those that are there.

// costOf is what a record takes. Allocations come in sizes about an eighth apart, so a record may change a little
// without ristretto being told.
func costOf(r Record) int64 {
	step := max(16, 1<<(bits.Len(uint(len(r)))-4))
	return int64(entryOverhead + (len(r)+step-1)/step*step)
}

const (
	// entryOverhead is what a key costs besides its record: its place in the index, with the free ones beside it.
	entryOverhead = 48
	// listedOverhead is what it costs more in ristretto's two maps.
	listedOverhead = 112
)

// expect makes the cache crowded when it has no room for more that is unlisted.
func (c *Cache) expect(cost int64) {
	if c.crowded.Load() || c.unlisted.Load()+cost <= c.bound.Load()/8*7 || c.crowded.Swap(true) {
		return
	}
	c.listing.Lock()
	c.leaveRoom()
	go func() {
		defer c.listing.Unlock()
		for i := range c.index.stripes {
			c.listAll(&c.index.stripes[i])
		}
		c.leaveRoom()
	}()
}

// leaveRoom gives ristretto that part of the bound which unlisted records do not take.
func (c *Cache) leaveRoom() { c.policy.UpdateMaxCost(max(1, c.bound.Load()-c.unlisted.Load())) }

// listedAtOnce is how many places are listed before ristretto has to catch up: it drops what its buffer has no room
// for.
const listedAtOnce = 1024

// listAll tells ristretto of the unlisted records of a stripe.
func (c *Cache) listAll(s *stripe) {
	s.mu.Lock() // a writer that comes later knows that the cache is crowded
	places := *s.places.Load()
	s.mu.Unlock()
	for i := 0; i < len(places) && c.crowded.Load(); i++ {
		if i%listedAtOnce == 0 {
			c.policy.Wait()
		}
		if places[i].first.Load() != nil {
			c.list(s, Hash(places[i].hash.Load()))
		}
	}
}

// list tells ristretto of the record under a hash, unless a writer has done so.
func (c *Cache) list(s *stripe, h Hash) {
	s.telling.Lock()
	defer s.telling.Unlock()
	s.mu.Lock()
	var cost int64
	if p, i := s.at(h); p != nil && !s.listed(i) {
		if cost = p.cost(); cost > 0 {
			s.hold(i)
		}
	}
	s.mu.Unlock()
	if cost > 0 {
		c.unlisted.Add(-cost)
		c.leaveRoom()
		c.insert(h, cost)
	}
}

// awaitListed returns when no goroutine lists records.
func (c *Cache) awaitListed() {
	c.listing.Lock()
	defer c.listing.Unlock()
}

// cost is that of the place's record, 0 when there is none.
func (p *place) cost() int64 {
	if r := p.ref().Record(); r != nil {
		return costOf(r)
	}
	return 0
}

// insert gives ristretto an insertion that its place holds.
func (c *Cache) insert(h Hash, cost int64) {
	if !c.policy.Set(uint64(h), h, cost+listedOverhead) {
		c.letGo(h)
	}
}

// letGo is told of each insertion that ristretto ends, whatever the reason. Ristretto is not given the record itself:
// the garbage collector would follow a second pointer to each.
func (c *Cache) letGo(h Hash) {
	s := c.index.stripe(h)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p, i := s.at(h); p != nil && s.listed(i) {
		if s.holds[i]--; s.holds[i] == 0 {
			p.first.Store(nil)
		}
	}
}

// Resize changes the bound. Shrink has to be called for a smaller one to be kept to.
func (c *Cache) Resize(bytes int64) { c.bound.Store(max(bytes, 1<<20)) }

const (
	// guestUses is how often a key must be used for ristretto to think it worth more than any other, and for its
	// buffers to be passed on.
	guestUses = 1024
	// shrinkStep bounds what goes at once: ristretto holds a lock meanwhile, and insertions are dropped.
	shrinkStep  = 8 << 20
	shrinkTries = 64
)

// Shrink evicts what is beyond the bound, some of it: it reports whether that was all.
//
// Ristretto evicts only to let something new in, and lets in only what is used at least as much as what would go. So
// there is a guest, which is used a lot, takes next to nothing, and leaves at once.
func (c *Cache) Shrink() bool {
	const guest = 0x9e3779b97f4a7c15
	c.expect(0)
	c.awaitListed()
	bound := c.bound.Load()
	for range shrinkTries {
		held := c.Bytes()
		c.policy.UpdateMaxCost(max(bound, held-shrinkStep))
		if held <= bound {
			return true
		}
		for range guestUses {
			c.policy.Get(guest)
		}
		c.policy.Set(guest, 0, 1)
		c.policy.Wait()
		c.policy.Del(guest)
	}
	return false
}

// Bytes is the cost of what is held now.
func (c *Cache) Bytes() int64 {
	return c.unlisted.Load() + c.policy.MaxCost() - c.policy.RemainingCost()
}
