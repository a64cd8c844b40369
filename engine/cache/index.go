package cache

import (
	"sync"
	"sync/atomic"
)

// index finds records by the hash of their keys. A look-up takes no lock and, mostly, one wait for memory.
type index struct {
	stripes [indexStripes]stripe
}

const (
	indexStripes = 256
	fewestPlaces = 16
)

// stripe is a part of the index. It is as long as a line of the processor's cache.
type stripe struct {
	places atomic.Pointer[[]place] // a power of two of them, of which at least a quarter is free
	// telling is held around a change that ristretto is told of, so that it hears of a key's changes in their order. It
	// is taken before mu.
	telling sync.Mutex
	mu      sync.Mutex // held by whatever changes places, or uses what follows
	used    int        // places that have or had a record
	holds   []int32    // for each place, the insertions that ristretto has not let go of; nil before the first
	_       [8]byte
}

// place has the record of one hash. It keeps the hash when the record is gone, so that look-ups go on behind it.
type place struct {
	hash  atomic.Uint64        // 0: free
	first atomic.Pointer[byte] // of the record
}

func (p *place) ref() Ref { return Ref{p.first.Load()} }

// reset empties the index.
func (x *index) reset() {
	for i := range x.stripes {
		s, places := &x.stripes[i], make([]place, fewestPlaces)
		s.mu.Lock()
		s.used, s.holds = 0, nil
		s.places.Store(&places)
		s.mu.Unlock()
	}
}

// stripe is told by the upper bits of a hash, the place in it by the lower.
func (x *index) stripe(h Hash) *stripe { return &x.stripes[h>>56] }

// peek reads the place where a look-up begins. No decision waits for the result, so the processor goes on to the next.
func (x *index) peek(h Hash) uint64 {
	places := *x.stripe(h).places.Load()
	return places[uint64(h)&uint64(len(places)-1)].hash.Load()
}

// find is the record under a hash, if there is one.
func (x *index) find(h Hash) Ref {
	places := *x.stripe(h).places.Load()
	if i, found := probe(places, h); found {
		return places[i].ref()
	}
	return Ref{}
}

// probe finds the place that has a hash, or else the free one where it belongs.
func probe(places []place, h Hash) (at int, found bool) {
	mask := len(places) - 1
	for i := int(h) & mask; ; i = (i + 1) & mask {
		switch Hash(places[i].hash.Load()) {
		case 0:
			return i, false
		case h:
			return i, true
		}
	}
}

// at is the place of a hash with its number, nil when there is none. mu is held, as for all that follows.
func (s *stripe) at(h Hash) (*place, int) {
	places := *s.places.Load()
	if i, found := probe(places, h); found {
		return &places[i], i
	}
	return nil, 0
}

// claim is at, but makes a place where there is none.
func (s *stripe) claim(h Hash) (*place, int) {
	places := *s.places.Load()
	i, found := probe(places, h)
	if found {
		return &places[i], i
	}
	if 4*(s.used+1) > 3*len(places) {
		places = s.renew(places)
		i, _ = probe(places, h)
	}
	s.used++
	places[i].hash.Store(uint64(h))
	return &places[i], i
}

// listed reports whether ristretto knows of a place.
func (s *stripe) listed(i int) bool { return s.holds != nil && s.holds[i] > 0 }

// hold counts an insertion that ristretto is about to get.
func (s *stripe) hold(i int) {
	if s.holds == nil {
		s.holds = make([]int32, len(*s.places.Load()))
	}
	s.holds[i]++
}

// renew gives the stripe other places, with room for as many records again. A look-up that has begun in the old ones
// ends there.
func (s *stripe) renew(old []place) []place {
	stays := func(i int) bool { return old[i].first.Load() != nil || s.listed(i) }
	s.used = 0
	for i := range old {
		if stays(i) {
			s.used++
		}
	}
	size := fewestPlaces
	for size < 2*(s.used+1) {
		size *= 2
	}
	places := make([]place, size)
	var holds []int32
	if s.holds != nil {
		holds = make([]int32, size)
	}
	for i := range old {
		if !stays(i) {
			continue
		}
		h := old[i].hash.Load()
		at, _ := probe(places, Hash(h))
		places[at].hash.Store(h)
		places[at].first.Store(old[i].first.Load())
		if holds != nil {
			holds[at] = s.holds[i]
		}
	}
	s.holds = holds
	s.places.Store(&places)
	return places
}
