package metadata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/internal/wire"
)

// ErrMalformed is returned if a message or a row cannot be decoded.
var ErrMalformed = errors.New("malformed message about shared settings")

// A row on disk, and what follows the key of an item on the wire, is: version:8 set:1 value.
const rowHead = 8 + 1

func (i *item) appendRow(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, i.version)
	if i.set {
		return append(append(b, 1), i.value...)
	}
	return append(b, 0)
}

// parseItem decodes a row. The value shares memory with it.
func parseItem(key string, row []byte) (k keyed, err error) {
	if len(key) == 0 || len(key) > 1+MaxName || len(row) < rowHead || row[8] > 1 ||
		(key[0] != nameTag && key[0] != prefixTag) {
		return k, ErrMalformed
	}
	set := row[8] == 1
	if (key[0] == prefixTag || !set) && (set || len(row) > rowHead) {
		return k, ErrMalformed
	}
	return keyed{key, newItem(key, binary.BigEndian.Uint64(row), set, row[rowHead:len(row):len(row)])}, nil
}

func appendItems(b []byte, items []keyed) []byte {
	size := 0
	for i := range items {
		size += len(items[i].key) + len(items[i].value) + rowHead + 2*binary.MaxVarintLen32
	}
	b = slices.Grow(b, size)
	for i := range items {
		k := &items[i]
		b = wire.AppendBytes(b, k.key)
		b = binary.AppendUvarint(b, uint64(rowHead+len(k.value)))
		b = k.appendRow(b)
	}
	return b
}

// parseItems reads items up to the end of a message.
func parseItems(b []byte) (items []keyed, err error) {
	for r := wire.NewReader(b); r.Len() > 0; {
		key, row := r.Text(), r.Bytes()
		if r.Failed() {
			return nil, ErrMalformed
		}
		k, err := parseItem(key, bytes.Clone(row))
		if err != nil {
			return nil, err
		}
		items = append(items, k)
	}
	return items, nil
}

// page lists a node's items in the key range (after, upTo], so that a peer can find what it is missing.
type page struct {
	after string
	upTo  string // empty if the range is unbounded
	have  map[string]seen
}

// seen identifies one version of an item.
type seen struct{ version, hash uint64 }

func (p *page) encode(b []byte) []byte {
	b = wire.AppendBytes(wire.AppendBytes(b, p.after), p.upTo)
	for key, s := range p.have {
		b = wire.AppendBytes(b, key)
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, s.version), s.hash)
	}
	return b
}

func parsePage(b []byte) (page, error) {
	r := wire.NewReader(b)
	p := page{after: r.Text(), upTo: r.Text(), have: map[string]seen{}}
	for r.Len() > 0 {
		key := r.Text()
		p.have[key] = seen{r.Uint64(), r.Uint64()}
	}
	return p, r.Err(ErrMalformed)
}
