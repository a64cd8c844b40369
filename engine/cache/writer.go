package cache

import "github.com/kindredkv/kindred/engine/object"

// Writer is the side of the cache that changes it, for the keys of one applier.
type Writer struct{ cache *Cache }

// NewWriter returns the writer for a disjoint part of the keys.
func (c *Cache) NewWriter() *Writer { return &Writer{c} }

// Put makes r the record of its key.
func (w *Writer) Put(r Record) { w.cache.put(HashOf(r.Key()), r, 0) }

// Drop takes a key out that the store has forgotten.
func (w *Writer) Drop(key object.Key) { w.cache.drop(HashOf(key)) }

// Empty is Drop for a key that may soon be written again. r says that there is nothing, and that stays known if the key
// was cached.
func (w *Writer) Empty(r Record) {
	if h := HashOf(r.Key()); w.cache.index.find(h) != (Ref{}) {
		w.cache.put(h, r, emptiedCost)
	}
}

// emptiedCost is up to which cost a key that was emptied goes on counting as what it was. Ristretto's books cost more
// than that room is worth.
const emptiedCost = 1 << 10

// put puts a record under a hash. Ristretto is not told when a record of a cost up to slack becomes smaller.
func (c *Cache) put(h Hash, r Record, slack int64) {
	cost, s := costOf(r), c.index.stripe(h)
	c.expect(cost)
	s.mu.Lock()
	p, i := s.claim(h)
	switch old := p.cost(); {
	case old == cost, s.listed(i) && cost < old && old+listedOverhead <= slack:
	case !s.listed(i) && !c.crowded.Load():
		c.unlisted.Add(cost - old)
	default:
		s.mu.Unlock()
		c.putListed(s, h, r)
		return
	}
	p.first.Store(&r[0])
	s.mu.Unlock()
}

// putListed is put for a record whose cost ristretto has to know.
func (c *Cache) putListed(s *stripe, h Hash, r Record) {
	s.telling.Lock()
	defer s.telling.Unlock()
	s.mu.Lock()
	p, i := s.claim(h)
	listed := c.replace(s, p, i, r.Ref())
	s.hold(i)
	s.mu.Unlock()
	if listed {
		// Ristretto evicts nothing for what grows while it is there. And under load it forgets to count that.
		c.policy.Del(uint64(h))
	}
	c.insert(h, costOf(r))
}

func (c *Cache) drop(h Hash) {
	s := c.index.stripe(h)
	s.telling.Lock()
	defer s.telling.Unlock()
	s.mu.Lock()
	p, i := s.at(h)
	listed := p != nil && c.replace(s, p, i, Ref{})
	s.mu.Unlock()
	if listed {
		c.policy.Del(uint64(h))
	}
}

// replace gives a place another record, or none. It reports whether ristretto still counts the old one.
func (c *Cache) replace(s *stripe, p *place, i int, with Ref) (listed bool) {
	if listed = s.listed(i); !listed && p.first.Load() != nil {
		c.unlisted.Add(-p.cost())
	}
	p.first.Store(with.first)
	return listed
}
