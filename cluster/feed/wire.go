package feed

import (
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/internal/wire"
)

// KindChanges asks a node for what has changed in its store. It is part of the peer protocol.
const KindChanges uint8 = 83

// KeysHandles reports whether requests of a kind are for Serve.
func KeysHandles(kind uint8) bool { return kind == KindChanges }

const (
	statusOK uint8 = iota
	statusRefused
)

var (
	// ErrMalformed says that a peer's message cannot be decoded.
	ErrMalformed = errors.New("malformed message about changed keys")

	errRefused = errors.New("refused")
)

// position is how far somebody has followed a node: the process, and the number of the latest change. The zero position is that before the beginning.
type position struct{ run, last uint64 }

func appendPosition(b []byte, p position) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, p.run), p.last)
}

func readPosition(r *wire.Reader) position { return position{r.Uint64LE(), r.Uint64LE()} }

// news is what a follower is told: where it is now, and what has changed since it asked last, unless some of that is lost.
type news struct {
	position
	lost    bool
	changes []Change
}

func appendNews(b []byte, n news) []byte {
	b = wire.AppendBool(appendPosition(b, n.position), n.lost)
	for _, c := range n.changes {
		b = appendChange(b, c)
	}
	return b
}

func decodeNews(b []byte) (n news, err error) {
	r := wire.NewReader(b)
	n.position, n.lost = readPosition(&r), r.Bool()
	for r.Len() > 0 {
		n.changes = append(n.changes, readChange(&r))
	}
	return n, r.Err(ErrMalformed)
}

// A change is the length of the name, doubled, and one more when it is somebody's doing; the name, the digest, and whose doing it is.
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
