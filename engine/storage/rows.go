package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
)

// The keys of Pebble's rows. Numbers are big-endian, with their bytes in parentheses.
//
//	0x81 generation (4) tree (8) page (8)                     a page
//	0x82 generation (4) group (2) position (6) db (1) name    a record
//	0x83 generation (4) group (2)                             a summary
//	0x8e                                                      the metadata
//	0x8f                                                      the manifest
const (
	tagPage, tagRecord, tagSummary = 0x81, 0x82, 0x83
	metadataRow, manifestRow       = "\x8e", "\x8f"

	prefixLen = 1 + 4
)

// generation counts how often the store was cleared.
type generation uint32

func (g generation) prefix(b []byte, tag byte) []byte {
	return binary.BigEndian.AppendUint32(append(b, tag), uint32(g))
}

func (g generation) pageRow(b []byte, tree TreeID, page btree.PageID) []byte {
	b = binary.BigEndian.AppendUint64(g.prefix(b, tagPage), uint64(tree))
	return binary.BigEndian.AppendUint64(b, uint64(page))
}

func (g generation) recordRow(b []byte, key *Key) []byte {
	return appendKey(g.prefix(b, tagRecord), key)
}

func (g generation) summaryRow(b []byte, group Group) []byte {
	return binary.BigEndian.AppendUint16(g.prefix(b, tagSummary), uint16(group))
}

// appendKey appends an encoding of a key that sorts as the table does.
func appendKey(b []byte, key *Key) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(key.Group)<<object.PositionBits|uint64(key.Position()))
	return append(append(b, key.DB), key.Name...)
}

// decodeKey is the inverse of appendKey.
func decodeKey(s string) (Key, error) {
	if len(s) < 9 {
		return Key{}, fmt.Errorf("%w: row key %x", disk.ErrCorrupt, s)
	}
	key := object.Key{DB: s[8], Name: s[9:]}
	return Key{Key: key, Hash: object.HashOf(key), Group: Group(s[0])<<8 | Group(s[1])}, nil
}

// gapAfter returns a key shortly after another that no row can have: it is too short for a record, or too long for
// any other row.
func gapAfter(key []byte) []byte {
	const beforeDB, pageLen = prefixLen + 8, prefixLen + 16
	gap := append(bytes.Clone(key), make([]byte, pageLen)...)
	if key[0] != tagRecord {
		return gap
	}
	binary.BigEndian.PutUint64(gap[prefixLen:], binary.BigEndian.Uint64(gap[prefixLen:])+1)
	return gap[:beforeDB]
}

func (d *dataset) pagesIn(rows disk.Reader) btree.Source {
	return func(buf []byte, tree uint64, page btree.PageID) ([]byte, error) {
		return rows.Get(buf, d.pageRow(make([]byte, 0, 32), TreeID(tree), page))
	}
}
