package subscription

import "github.com/zeebo/xxh3"

// Filter is what somebody far away wants, as far as a publisher has to know: channels by their hashes, and patterns. It says yes to what is wanted, and
// to one in 2⁶⁴ names besides. The zero Filter wants nothing.
type Filter struct {
	hashes   map[uint64]uint32 // how many channels have a hash
	patterns patterns[string]
}

// Change is a topic that somebody begins or ceases to want.
type Change struct {
	Gone bool
	Kind Kind
	// Hash stands for the name of a channel, Pattern is a pattern.
	Hash    uint64
	Pattern string
}

// ChangeOf is the change that a topic is.
func ChangeOf(k Kind, name string, gone bool) Change {
	if k == Pattern {
		return Change{Gone: gone, Kind: k, Pattern: name}
	}
	return Change{Gone: gone, Kind: k, Hash: hash(k, []byte(name))}
}

// hash tells channels of different kinds apart.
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

// Wants reports whether a message under a channel, of the kind Channel or Shard, is to be sent.
func (f *Filter) Wants(k Kind, channel []byte) (wanted bool) {
	if len(f.hashes) > 0 {
		if _, wanted = f.hashes[hash(k, channel)]; wanted {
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
