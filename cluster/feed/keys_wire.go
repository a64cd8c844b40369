package feed

import (
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/internal/wire"
)

// KindChanges polls a node for the changes to its store. It is part of the peer protocol.
const KindChanges uint8 = 83

// KeysHandles reports whether requests of a kind are for KeyFeed.Serve.
func KeysHandles(kind uint8) bool { return kind == KindChanges }

const (
	statusOK uint8 = iota
	statusRefused
)

var (
	// ErrMalformed means that a peer's message cannot be decoded.
	ErrMalformed = errors.New("malformed message about changed keys")

	errRefused = errors.New("refused")
)

// position is how far a follower has read a node's changes: the source's epoch and a sequence number. A new follower
// sends the zero position.
type position struct{ epoch, last uint64 }

func appendPosition(b []byte, p position) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, p.epoch), p.last)
}

func readPosition(r *wire.Reader) position { return position{r.Uint64LE(), r.Uint64LE()} }

// keysUpdate is the response to a poll: the new position and the changes since the last, unless some were lost.
type keysUpdate struct {
	position
	lost    bool
	changes []Change
}

func appendKeysUpdate(b []byte, n keysUpdate) []byte {
	b = wire.AppendBool(appendPosition(b, n.position), n.lost)
	for _, c := range n.changes {
		b = appendChange(b, c)
	}
	return b
}

func decodeKeysUpdate(b []byte) (n keysUpdate, err error) {
	r := wire.NewReader(b)
	n.position, n.lost = readPosition(&r), r.Bool()
	for r.Len() > 0 {
		n.changes = append(n.changes, readChange(&r))
	}
	return n, r.Err(ErrMalformed)
}

// A change is encoded as twice the length of the name, plus one if By is set, then the name, the digest and, if set,
// By.
func appendChange(b []byte, c Change) []byte {
	head := uint64(len(c.Name)) << 1
	if c.By != 0 {
		head |= 1
	}
	b = append(binary.AppendUvarint(b, head), c.Name...)
	b = binary.LittleEndian.AppendUint64(b, c.Digest)
	if c.By != 0 {
		b = binary.LittleEndian.AppendUint64(b, c.By)
	}
	return b
}

func readChange(r *wire.Reader) Change {
	head := r.Uvarint()
	c := Change{Name: string(r.Take(head >> 1)), Digest: r.Uint64LE()}
	if head&1 == 1 {
		c.By = r.Uint64LE()
		if c.By == 0 {
			r.Fail()
		}
	}
	return c
}
