package disk

import (
	"io"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// concatenate is Pebble's default merge operator, except that it reuses its buffers.
var concatenate = &pebble.Merger{
	Name: pebble.DefaultMerger.Name,
	Merge: func(_, value []byte) (pebble.ValueMerger, error) {
		c := concatenations.Get().(*concatenation)
		c.row = append(c.row[:0], value...)
		return c, nil
	},
}

var concatenations = sync.Pool{New: func() any { return new(concatenation) }}

type concatenation struct{ row []byte }

func (c *concatenation) MergeNewer(value []byte) error {
	c.row = append(c.row, value...)
	return nil
}

func (c *concatenation) MergeOlder(value []byte) error {
	c.row = slices.Insert(c.row, 0, value...)
	return nil
}

func (c *concatenation) Finish(bool) ([]byte, io.Closer, error) { return c.row, c, nil }

func (c *concatenation) Close() error {
	concatenations.Put(c)
	return nil
}
