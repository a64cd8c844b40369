package generation

import (
	"errors"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/internal/mem"
)

// What is written here need not be on disk before the batch that makes something of it is, which comes later in the
// same log.

// Pieces are those of a long row, by their numbers.
func (k *Keeper) Pieces(stored []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		number := 0
		for piece := range slices.Chunk(stored, k.piece) {
			if !yield(number, piece) {
				return
			}
			number++
		}
	}
}

// WritePieces writes the pieces of a row, or the blocks of a text. pause, which may be nil, is called now and then.
func (k *Keeper) WritePieces(g row.Generation, pieces iter.Seq2[int, []byte], pause func()) (*Filling, error) {
	f := k.fill(g)
	b := k.disk.NewBatch()
	defer b.Close()
	if err := b.Set(row.DropKey(g), nil); err != nil {
		return f, err
	}
	var turn mem.Yielder
	written := 0
	for number, piece := range pieces {
		if err := b.Set(g.AppendPiece(nil, number), piece); err != nil {
			return f, err
		}
		if b.Len() < k.piece {
			continue
		}
		if err := k.disk.ApplyLazily(b); err != nil {
			return f, err
		}
		turn.Add(b.Len())
		b.Reset()
		if written++; pause != nil && written%row.PiecesOfRow == 0 {
			pause()
		}
	}
	return f, k.disk.ApplyLazily(b)
}

// batchBytes is from how many bytes on cells are written.
const batchBytes = 1 << 20

// Clone writes all rows of a generation again as those of a new one.
func (k *Keeper) Clone(from row.Generation) (f *Filling, err error) {
	if f, err = k.Begin(from.Slot); err != nil {
		return nil, err
	}
	rows, err := k.disk.Iter(from.AppendPrefix(nil), from.End())
	if err != nil {
		return f, err
	}
	b := k.disk.NewBatch()
	defer func() { err = errors.Join(err, rows.Close(), b.Close()) }()
	if err = b.Set(row.DropKey(f.Generation), nil); err != nil {
		return f, err
	}
	var turn mem.Yielder
	key := f.AppendPrefix(nil)
	for ok := rows.First(); ok; ok = rows.Next() {
		value, err := rows.Row()
		if err != nil {
			return f, err
		}
		key = append(key[:row.CellPrefix], rows.Key()[row.CellPrefix:]...)
		if err := b.Set(key, value); err != nil {
			return f, err
		}
		k.added(f.Generation, object.CellName(key[row.CellPrefix:]))
		if b.Len() >= batchBytes {
			if err := k.disk.ApplyLazily(b); err != nil {
				return f, err
			}
			turn.Add(b.Len())
			b.Reset()
		}
	}
	if err = rows.Error(); err == nil {
		err = k.disk.ApplyLazily(b)
	}
	return f, err
}

// added tells the filter of a cell that is new.
func (k *Keeper) added(g row.Generation, name object.CellName) {
	if row.Cacheable(name) {
		var room row.CacheKeyRoom
		k.present.Add(merkle.HashOf(g.CacheKey(room[:0], name)))
	}
}
