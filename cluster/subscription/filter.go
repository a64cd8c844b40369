package subscription

import "github.com/zeebo/xxh3"

// Filter is a publisher's summary of a remote node's subscriptions: channels by hash, and patterns. It has no false
// negatives, and a false positive for one name in 2⁶⁴. The zero Filter matches nothing.
type Filter struct {
	hashes   map[uint64]uint32 // the number of channels with each hash
	patterns patterns[string]
}

// Change is the addition or removal of a topic.
type Change struct {
	Gone bool
	Kind Kind
	// Hash identifies a channel, and Pattern a pattern.
	Hash    uint64
	Pattern string
}

// ChangeOf returns the change that adds or removes a topic.
func ChangeOf(k Kind, name string, gone bool) Change {
	if k == Pattern {
		return Change{Gone: gone, Kind: k, Pattern: name}
	}
	return Change{Gone: gone, Kind: k, Hash: hash(k, []byte(name))}
}

// hash is seeded with the kind, to separate the namespaces.
func hash(k Kind, name []byte) uint64 { return xxh3.HashSeed(name, uint64(k)) }

// Apply brings the filter up to date. Changes are applied in the order in which they were made, each once.
func (f *Filter) Apply(c Change) {
	switch {
	case c.Kind == Pattern && c.Gone:
		f.patterns.remove(c.Pattern, c.Pattern)
	case c.Kind == Pattern:
		f.patterns.add(c.Pattern, c.Pattern)
	case !c.Gone:
		if f.hashes == nil {
			f.hashes = map[uint64]uint32{}
		}
		f.hashes[c.Hash]++
	case f.hashes[c.Hash] > 1:
		f.hashes[c.Hash]--
	default:
		delete(f.hashes, c.Hash)
	}
}

// Wants reports whether a message on a channel, of kind Channel or Shard, should be sent.
func (f *Filter) Wants(k Kind, channel []byte) (wanted bool) {
	if len(f.hashes) > 0 {
		if _, ok := f.hashes[hash(k, channel)]; ok {
			return true
		}
	}
	if k == Channel && len(f.patterns.by) > 0 {
		f.patterns.match(string(channel), func(string) bool {
			wanted = true
			return false
		})
	}
	return wanted
}
