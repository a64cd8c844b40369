package record

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// blocks is the tree of a long string. Its keys are block numbers, in 4 bytes, big-endian.
type blocks struct{ tree *btree.Tree }

func blockKey(buf *[4]byte, number int) string {
	binary.BigEndian.PutUint32(buf[:], uint32(number))
	return mem.AsString(buf[:])
}

// Blocks implements mem.BlockSource.
func (b blocks) Blocks(from, to int, visit func(number int, block []byte) bool) {
	b.tree.Ascend(blockKey(new([4]byte), from), func(key string, block []byte) bool {
		number := int(binary.BigEndian.Uint32([]byte(key)))
		return number < to && visit(number, block) && number+1 < to
	})
}

// Block implements mem.BlockSource.
func (b blocks) Block(number int) []byte {
	block, _ := b.tree.Get(blockKey(new([4]byte), number))
	return block
}

// writeBlocks writes the changed blocks of a string, or all that are not zeros.
func writeBlocks(to storage.Entries, t *mem.Text, all bool) {
	var buf [4]byte
	for number, block := range t.Blocks(all) {
		to.Set(blockKey(&buf, number), block)
	}
}

// attachText gives a decoded object its long string, and reports false if it has no value.
func attachText(o *object.Object, id storage.TreeID, length int, tree *btree.Tree, limit Limit) bool {
	if tree == nil {
		o.Cut = length
		return true
	}
	t := mem.NewText(uint64(id), length, blocks{tree})
	if limit != nil {
		t.Guard(limit.MayRead)
	}
	return o.PutText(t)
}

// withValue returns an object with a payload in the place of its long string.
func withValue(o *object.Object, payload []byte) *object.Object {
	out := *o
	out.Cells = slices.Clone(o.Cells)
	c := out.Cell(object.ValueCell)
	c.Versions = []causal.Version{{Dot: c.Versions[0].Dot, Payload: payload}}
	return &out
}
