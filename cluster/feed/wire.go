package feed

import (
	"encoding/binary"
	"errors"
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

func decodePosition(b []byte) (p position, rest []byte, err error) {
	if len(b) < 16 {
		return p, nil, ErrMalformed
	}
	return position{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])}, b[16:], nil
}

// news is what a follower is told: where it is now, and what has changed since it asked last, unless some of that is lost.
type news struct {
	position
	lost    bool
	changes []Change
}

func appendNews(b []byte, n news) []byte {
	b = append(appendPosition(b, n.position), 0)
	if n.lost {
		b[len(b)-1] = 1
	}
	for _, c := range n.changes {
		b = appendChange(b, c)
	}
	return b
}

func decodeNews(b []byte) (n news, err error) {
	if n.position, b, err = decodePosition(b); err != nil {
		return n, err
	}
	if len(b) == 0 || b[0] > 1 {
		return n, ErrMalformed
	}
	n.lost = b[0] == 1
	for b = b[1:]; len(b) > 0; {
		var c Change
		if c, b, err = decodeChange(b); err != nil {
			return n, err
		}
		n.changes = append(n.changes, c)
	}
	return n, nil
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

func decodeChange(b []byte) (c Change, rest []byte, err error) {
	head, n := binary.Uvarint(b)
	if n <= 0 || head>>1 > uint64(len(b)) {
		return c, nil, ErrMalformed
	}
	b = b[n:]
	name, size := int(head>>1), int(head>>1)+8
	if head&1 == 1 {
		size += 8
	}
	if len(b) < size {
		return c, nil, ErrMalformed
	}
	c.Name, c.Digest = string(b[:name]), binary.LittleEndian.Uint64(b[name:])
	if head&1 == 1 {
		if c.By = binary.LittleEndian.Uint64(b[name+8:]); c.By == 0 {
			return c, nil, ErrMalformed
		}
	}
	return c, b[size:], nil
}
