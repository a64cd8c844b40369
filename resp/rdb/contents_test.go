package rdb

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// encode returns the payload of a value in its oldest encoding.
func encode(v *Value) []byte {
	c := v.Contents()
	return c.mustEncode(c.oldest())
}

// drawLongValue is drawValue with some elements so long that the payload has several pieces.
func drawLongValue(t *rapid.T) *Value {
	v, filler := drawValue(t), make([]byte, rapid.IntRange(0, pieceBytes).Draw(t, "filler"))
	for i := 0; i < len(v.Elements); i += 9 {
		v.Elements[i] = slices.Concat(v.Elements[i], filler)
	}
	for i := 0; i < len(v.Members); i += 9 {
		v.Members[i].Name = slices.Concat(v.Members[i].Name, filler)
	}
	return v
}

func fileOf(add func(*File) error) ([]byte, error) {
	var b bytes.Buffer
	f := NewFile(&b, time.Unix(1700000000, 0))
	err := errors.Join(add(f), f.End())
	return b.Bytes(), err
}

// inPieces delivers a payload in pieces of a size, and what follows it in a reply.
func inPieces(payload []byte, size int) Pieces {
	rest := slices.Collect(slices.Chunk(slices.Concat(payload, []byte("\r\n")), size))
	return Pieces{Size: len(payload), First: rest[0], Next: func() ([]byte, error) {
		if rest = rest[1:]; len(rest) == 0 {
			return nil, io.EOF
		}
		return rest[0], nil
	}}
}

func TestPiecesEqualThePayload(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := drawLongValue(t)
		payload, c := encode(v), v.Contents()
		if size, err := c.Size(); size != len(payload) || err != nil {
			t.Fatalf("a size of %d for %d bytes: %v", size, len(payload), err)
		}
		var written []byte
		err := c.Write(func(piece []byte) { written = append(written, piece...) })
		if err != nil || !bytes.Equal(written, payload) {
			t.Fatalf("the pieces differ from the payload: %v", err)
		}

		size := rapid.SampledFrom([]int{1, 7, 5000, len(payload) - footer, len(payload) + 1}).Draw(t, "size")
		pieces := inPieces(payload, size)
		if whole, err := pieces.Whole(); err != nil || !bytes.Equal(whole, payload) {
			t.Fatalf("the joined pieces differ from the payload: %v", err)
		}
		want, wantErr := fileOf(func(f *File) error { return f.Add(2, "k", 5, c) })
		got, err := fileOf(func(f *File) error { return f.AddPayload(2, "k", 5, inPieces(payload, size)) })
		if err := errors.Join(wantErr, err); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("the files differ: %v", err)
		}
	})
}

func TestIncompleteValuesFailTheFile(t *testing.T) {
	list := &Value{Kind: List, Elements: [][]byte{make([]byte, 100), nil}}
	cut := inPieces(encode(list)[:50], 10)
	cut.Size = len(encode(list))
	if _, err := fileOf(func(f *File) error { return f.AddPayload(0, "k", 0, cut) }); !errors.Is(err, io.EOF) {
		t.Errorf("a payload that breaks off: %v", err)
	}

	text := &Contents{Kind: String, Len: 100, Elements: list.Contents().Elements}
	for _, right := range []*Contents{list.Contents(), text} {
		for off, want := range map[int]error{-1: ErrLength, 0: nil, 1: ErrLength} {
			c := *right
			c.Len += off
			if _, err := fileOf(func(f *File) error { return f.Add(0, "k", 0, &c) }); !errors.Is(err, want) {
				t.Errorf("type %d with a length that is off by %d: %v", c.Kind, off, err)
			}
		}
	}
}
