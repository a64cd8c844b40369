package region

import (
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"
)

// ForeignKeys is the set of keys whose home is another region. A region can still store copies of them, from before a
// rule was forced, which backups leave out. The zero value is empty.
type ForeignKeys struct {
	self  string
	rules rules
}

// NewForeignKeys returns the set for a linked region with a name.
func NewForeignKeys(self string, all []Rule) ForeignKeys {
	f := ForeignKeys{self: self}
	for _, r := range all {
		f.rules = f.rules.with(r)
	}
	return f
}

// ForeignKeys returns the current set, which is empty unless regions are linked.
func (s *Service) ForeignKeys() ForeignKeys {
	if !s.Linked() {
		return ForeignKeys{}
	}
	t := s.topology.Load()
	return ForeignKeys{t.self.name, t.rules}
}

// Has reports whether a key or channel is in the set.
func (f ForeignKeys) Has(name string) bool { return f.isForeign(f.rules.of(name)) }

func (f ForeignKeys) isForeign(p Placement) bool {
	home := p.home()
	return home != "" && home != f.self
}

// Sum returns a checksum that changes with the set. It is 0 if no rule names another region.
func (f ForeignKeys) Sum() (sum uint64) {
	if !slices.ContainsFunc(f.rules, func(r Rule) bool { return f.isForeign(r.Placement) }) {
		return 0
	}
	for _, r := range f.rules {
		sum = xxh3.HashStringSeed(fmt.Sprint(r.Pattern, f.isForeign(r.Placement)), sum)
	}
	return sum
}
