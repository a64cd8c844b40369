package keyspace

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// maxSummaryDots bounds the dots listed in a Summary.
const maxSummaryDots = 100

// Summary describes a store's copy of one key, without the values. The zero value means that the store has no trace of
// the key.
type Summary struct {
	// Context is what the store has applied. Equal contexts mean equal objects.
	Context causal.Context
	// Kind is the type according to this store alone: None if the key was deleted or has expired.
	Kind object.Kind
	// Deadline is the object's deadline in Unix milliseconds, or 0 for none.
	Deadline int64
	// Cells and Versions count live cells and versions. More versions than cells means that there are siblings.
	Cells, Versions int
	// Bytes estimates the memory that the object takes.
	Bytes int
	// Dots identifies up to 100 of the newest live versions, newest first.
	Dots []causal.Dot
}

// summarize describes an object as of now, in Unix milliseconds.
func summarize(o *object.Object, now int64) Summary {
	if o == nil {
		return Summary{}
	}
	if !o.Outline.External() {
		o = o.Whole()
	}
	h := Summary{
		Context: slices.Clone(o.Context), Kind: o.Kind(), Deadline: o.Deadline(), Cells: o.NumCells(), Bytes: o.Size(),
	}
	if o.Expired(now) {
		h.Kind = object.None
	}
	for i := range o.Cells {
		h.Versions += len(o.Cells[i].Versions)
		for _, v := range o.Cells[i].Versions {
			h.Dots = append(h.Dots, v.Dot)
		}
	}
	if o.Outline != nil {
		h.Versions += int(o.Outline.Rest()) // siblings of cells in the tree are not counted
	}
	slices.SortFunc(h.Dots, func(a, b causal.Dot) int { return b.Compare(a) })
	h.Dots = slices.Compact(h.Dots)
	h.Dots = slices.Clip(h.Dots[:min(len(h.Dots), maxSummaryDots)])
	return h
}

// localSummary summarizes this node's copy of a key.
func (x *Inspector) localSummary(key object.Key) (Summary, error) {
	fn := &summaryTxn{key: key}
	err := x.store.View(fn)
	return fn.summary, err
}

// summaryTxn is the txn function of localSummary.
type summaryTxn struct {
	key     object.Key
	summary Summary
}

func (b *summaryTxn) Run(access *engine.Access) {
	b.summary = summarize(access.Raw(b.key), access.Now())
}

// appendSummary appends the encoding of h: context, kind, deadline, cells, versions, bytes, number of dots, dots.
func appendSummary(b []byte, h *Summary) []byte {
	b = causal.AppendContext(b, h.Context)
	b = append(b, byte(h.Kind))
	b = binary.AppendVarint(b, h.Deadline)
	for _, n := range [...]int{h.Cells, h.Versions, h.Bytes, len(h.Dots)} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	for _, d := range h.Dots {
		b = binary.BigEndian.AppendUint64(b, uint64(d.Node))
		b = binary.BigEndian.AppendUint64(b, uint64(d.Birth))
		b = binary.BigEndian.AppendUint64(b, uint64(d.Time))
	}
	return b
}

// decodeSummary is the inverse of appendSummary.
func decodeSummary(b []byte) (Summary, error) {
	context, remainder, err := causal.DecodeContext(nil, b)
	if err != nil {
		return Summary{}, coordinator.ErrMalformed
	}
	r := wire.NewReader(remainder)
	h := Summary{Context: context, Kind: object.Kind(r.Byte()), Deadline: r.Varint()}
	for _, count := range []*int{&h.Cells, &h.Versions, &h.Bytes} {
		*count = int(r.UvarintMax(maxCount))
	}
	for range r.UvarintMax(maxSummaryDots) {
		actor := causal.Actor{Node: causal.Node(r.Uint64()), Birth: causal.Time(r.Uint64())}
		h.Dots = append(h.Dots, causal.Dot{Actor: actor, Time: causal.Time(r.Uint64())})
	}
	if !r.Done() {
		return Summary{}, coordinator.ErrMalformed
	}
	return h, nil
}

// maxCount bounds the counts of a decoded Summary, so that they fit a 64-bit int.
const maxCount = 1 << 50
