package metadata

// A page has so many keys of the asker, and an answer ends when its items have so many bytes.
const (
	pageKeys  = 4096
	pageBytes = 1 << 20
)

// page describes what t has behind a key.
func (t *table) page(after string) page {
	p := page{after: after, have: map[string]seen{}}
	last := ""
	t.items.Ascend(after, func(k string, i item) bool {
		if k == after {
			return true
		}
		if len(p.have) == pageKeys {
			p.upTo = last
			return false
		}
		p.have[k] = seen{i.version, i.hash}
		last = k
		return true
	})
	return p
}

// beyond is what t has, of the keys of a page, that the asker should be told. reached is the key up to which that is all; empty: there are
// no more keys.
func (t *table) beyond(p page) (items []keyed, reached string) {
	size := 0
	reached = p.upTo
	t.items.Ascend(p.after, func(k string, i item) bool {
		if k == p.after {
			return true
		}
		if p.upTo != "" && k > p.upTo {
			return false
		}
		if have, ok := p.have[k]; ok && (have.version > i.version || have.hash == i.hash) {
			return true
		}
		items = append(items, keyed{k, i})
		if size += len(k) + len(i.value); size >= pageBytes {
			reached = k
			return false
		}
		return true
	})
	return items, reached
}
