package kind

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Redis returns the elements of a small hash or set in insertion order, and those of a small integer set sorted. Cells
// are in hash order, and one command writes many under one dot, so the insertion order is kept in a cell of its own:
// the hashes of the elements, 4 bytes each. Overwriting an element does not touch it.
//
// The list need not be complete or exact. Elements that it does not name come first, and hashes without an element are
// skipped. That covers objects of releases without the list, and it avoids a list where the order is known anyway: for
// the first field of a hash, and for the integers that a set has before its first other member.

// Redis's default limits of compact encodings. The order of a collection beyond them is unspecified.
const (
	MaxHashListpack  = 512 // hash-max-listpack-entries
	MaxListpack      = 128 // set-max-listpack-entries, zset-max-listpack-entries
	MaxListpackValue = 64  // hash-, set- and zset-max-listpack-value
	MaxIntset        = 512 // set-max-intset-entries
)

// The lists are in untyped cells, so they stay inline and do not count as attributes of a hash.
const (
	hashOrderCell object.CellName = "\x00oh"
	setOrderCell  object.CellName = "\x00os"
)

// orderCell returns the name of the list of a hash or set, and how many elements it names at most.
func orderCell(kind object.Kind) (name object.CellName, limit int) {
	if kind == object.Hash {
		return hashOrderCell, MaxHashListpack
	}
	return setOrderCell, MaxListpack
}

// insertionList returns the list of a cell, which may be nil. Concurrent lists join from the oldest to the newest, each
// adding what the others lack. The result must not be changed.
func insertionList(c *object.Cell) (list []byte) {
	if c == nil {
		return nil
	}
	for i := range c.Versions {
		next := c.Versions[i].Payload
		next = next[:min(len(next)/hashSize, MaxHashListpack)*hashSize]
		if i == 0 {
			list = next
			continue
		}
		list = slices.Clip(list)
		for hash := range slices.Chunk(next, hashSize) {
			if indexOfHash(list, readHash(hash)) < 0 {
				list = append(list, hash...)
			}
		}
	}
	return list
}

func readHash(b []byte) ElementHash { return ElementHash(binary.BigEndian.Uint32(b)) }

func indexOfHash(list []byte, hash ElementHash) int {
	for at := 0; at < len(list); at += hashSize {
		if readHash(list[at:]) == hash {
			return at
		}
	}
	return -1
}

// noteInserted appends an element to the list. It is called before the cell of a new element is written.
func noteInserted(e *object.Edit, kind object.Kind, element []byte) {
	name, limit := orderCell(kind)
	c := e.Cell(name)
	if e.BaseCount(kind) >= int64(limit) {
		if c != nil {
			e.Remove(name)
		}
		return
	}
	if c == nil && (kind == object.Hash && !e.MayHave(kind) || kind == object.Set && isInteger(element)) {
		return
	}
	list := insertionList(c)
	if len(list) >= limit*hashSize {
		return
	}
	if c == nil || c.Newest().Dot != e.Dot() { // a list of this command's own grows in place
		list = append(e.Buffer(len(list)+16*hashSize), list...)
	}
	e.Put(name, binary.BigEndian.AppendUint32(list, uint32(hashOf(element))))
}

// noteRemoved removes an element from the list.
func noteRemoved(e *object.Edit, kind object.Kind, element []byte) {
	name, limit := orderCell(kind)
	list := insertionList(e.Cell(name))
	switch at := indexOfHash(list, hashOf(element)); {
	case at < 0:
	case len(list) == hashSize || e.BaseCount(kind) > int64(limit):
		e.Remove(name)
	default:
		e.Put(name, slices.Concat(list[:at], list[at+hashSize:]))
	}
}

func isInteger(element []byte) bool {
	_, ok := wire.ParseInt(element)
	return ok
}
