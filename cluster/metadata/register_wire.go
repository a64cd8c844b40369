package metadata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// ErrMalformed says that a message or a row cannot be decoded.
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

// parseItem reads a row. The value is part of it.
func parseItem(key string, row []byte) (k keyed, err error) {
	if len(key) == 0 || len(key) > 1+MaxName || len(row) < rowHead || row[8] > 1 || key[0] != nameMark && key[0] != prefixMark {
		return k, ErrMalformed
	}
	set := row[8] == 1
	if (key[0] == prefixMark || !set) && (set || len(row) > rowHead) {
		return k, ErrMalformed
	}
	return keyed{key, newItem(key, binary.BigEndian.Uint64(row), set, row[rowHead:len(row):len(row)])}, nil
}

func appendBytes[T string | []byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// cutBytes takes what appendBytes has written off the front of b.
func cutBytes(b []byte) (s, rest []byte, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, ErrMalformed
	}
	end := size + int(n)
	return b[size:end:end], b[end:], nil
}

func appendItems(b []byte, items []keyed) []byte {
	size := 0
	for i := range items {
		size += len(items[i].key) + len(items[i].value) + rowHead + 2*binary.MaxVarintLen32
	}
	b = slices.Grow(b, size)
	for i := range items {
		k := &items[i]
		b = appendBytes(b, k.key)
		b = binary.AppendUvarint(b, uint64(rowHead+len(k.value)))
		b = k.appendRow(b)
	}
	return b
}

// parseItems reads items up to the end of a message.
func parseItems(b []byte) (items []keyed, err error) {
	for len(b) > 0 {
		var key, row []byte
		if key, b, err = cutBytes(b); err != nil {
			return nil, err
		}
		if row, b, err = cutBytes(b); err != nil {
			return nil, err
		}
		k, err := parseItem(string(key), bytes.Clone(row))
		if err != nil {
			return nil, err
		}
		items = append(items, k)
	}
	return items, nil
}

// page is what a node has of the keys behind one and up to another, so that the node that it asks can tell what else there is.
type page struct {
	after string
	upTo  string // the last; empty: there is no last
	have  map[string]seen
}

// seen tells an item from others of its key.
type seen struct{ version, hash uint64 }

func (p *page) encode(b []byte) []byte {
	b = appendBytes(appendBytes(b, p.after), p.upTo)
	for key, s := range p.have {
		b = appendBytes(b, key)
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, s.version), s.hash)
	}
	return b
}

func parsePage(b []byte) (p page, err error) {
	var key []byte
	for _, end := range []*string{&p.after, &p.upTo} {
		if key, b, err = cutBytes(b); err != nil {
			return p, err
		}
		*end = string(key)
	}
	p.have = map[string]seen{}
	for len(b) > 0 {
		if key, b, err = cutBytes(b); err != nil || len(b) < 16 {
			return p, ErrMalformed
		}
		p.have[string(key)] = seen{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
		b = b[16:]
	}
	return p, nil
}
