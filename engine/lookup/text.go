package lookup

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/text"
)

// TextIn is the head of a row whose text is in blocks. There is no record where it could not be read.
func TextIn(r cache.Record) (p row.Pieces, ok bool) {
	if r == nil {
		return p, false
	}
	p, ok = row.PiecesOf(r.Row())
	return p, ok && p.Text
}

// PutText gives an object that was decoded from such a row its text. blocks are asked where the row does not have it.
// may, which may be nil, says whether a body may read so many bytes where it runs.
func PutText(o *object.Object, p row.Pieces, blocks text.Source, may func(bytes int) bool) {
	if o.Cut == 0 {
		blocks = text.Bytes(o.Cell(object.ValueCell).Versions[0].Payload)
	}
	o.PutText(text.New(uint64(p.Generation), p.Size, blocks).Guard(may))
}

// AttachText lets an object that was found find its text. may says whether a body may read so many bytes where it runs.
func (k *Keys) AttachText(
	key object.Key, o *object.Object, record cache.Record, reader Reader, may func(bytes int) bool,
) {
	p, _ := TextIn(record)
	PutText(o, p, blocks{k, reader, key, record}, may)
}

// blocks are those of a text that was read beside the appliers.
type blocks struct {
	keys   *Keys
	reader Reader
	key    object.Key
	record cache.Record
}

// Blocks visits some of the blocks, as they were with the row of the object. Where they have changed since, the body
// begins again by itself.
func (t blocks) Blocks(from, to int, visit func(number int, block []byte)) {
	p, _ := TextIn(t.record)
	read := t.some
	if from == 0 && to*text.BlockBytes >= p.Size {
		read = func(_, _ int, visit func(int, []byte)) error { return t.all(visit) }
	}
	if err := read(from, to, visit); err != nil {
		t.reader.Fail(err)
	}
}

// all reads the whole string, for the hot cache.
func (t blocks) all(visit func(number int, block []byte)) error {
	r, err := t.keys.Load(t.key)
	if err != nil {
		return err
	}
	if r.Digest() != t.record.Digest() {
		return ErrAgain
	}
	o, err := t.keys.Decode(r)
	if err != nil {
		return err
	}
	value := text.Bytes(o.Cell(object.ValueCell).Newest().Value())
	value.Blocks(0, len(value), visit)
	return nil
}

func (t blocks) some(from, to int, visit func(number int, block []byte)) error {
	p, _ := TextIn(t.record)
	iter, err := t.keys.disk.Finder()
	if err != nil {
		return fmt.Errorf("read blocks: %w", err)
	}
	if !iter.Find(row.AppendKey(nil, t.key)) {
		return errors.Join(ErrAgain, iter.Error(), iter.Close())
	}
	stored, err := iter.Row()
	if err == nil && !bytes.Equal(stored, t.record.Row()) {
		err = ErrAgain
	}
	if err == nil {
		g := row.Generation{Slot: t.key.Slot(), At: p.Generation}
		disk.Blocks{Of: iter, Generation: g, Fail: func(e error) { err = errors.Join(err, e) }}.Blocks(from, to, visit)
	}
	if closeErr := iter.Close(); closeErr != nil {
		return closeErr
	}
	return err
}
