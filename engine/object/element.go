package object

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// The cell of a field or member is named by the type (1 byte), the element's hash (4) and the element itself.

// ElementAt is where the element begins in such a name.
const ElementAt = 1 + 4

// HashOfElement returns the hash of a field or member.
func HashOfElement(element []byte) uint32 { return uint32(xxh3.Hash(element)) }

// AppendElementName appends the name of an element's cell.
func AppendElementName(b []byte, kind Kind, element []byte) []byte {
	return append(binary.BigEndian.AppendUint32(append(b, byte(kind)), HashOfElement(element)), element...)
}

// maxRehashed is the length of an element up to which its hash is cheaper to compute than to store.
const maxRehashed = 32

// hasHash reports whether the name is that of such an element.
func (n CellName) hasHash() bool {
	return len(n) >= ElementAt && len(n) <= ElementAt+maxRehashed &&
		binary.BigEndian.Uint32([]byte(n[1:ElementAt])) == uint32(xxh3.HashString(string(n[ElementAt:])))
}
