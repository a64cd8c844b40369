package record

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/wire"
)

// Export returns a record for Import at another store. While the result is the same, so are the pages of its tree.
func (c Codec) Export(record []byte) []byte {
	return append(le.AppendUint64(le.AppendUint64(nil, uint64(c.node)), uint64(c.started)), record...)
}

// Import decodes an exported record.
func Import(exported []byte, tree *btree.Tree, arena *Arena, limit Limit) (*object.Object, error) {
	r := wire.NewReader(exported)
	c := Codec{node: causal.Node(r.Uint64LE()), started: causal.Time(r.Uint64LE())}
	if r.Failed() || r.Len() == 0 {
		return nil, errCorrupt
	}
	return c.Decode(storage.Record{Value: r.Rest(), Tree: tree}, &Header{}, arena, limit)
}
