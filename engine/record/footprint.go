package record

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Usual sizes in bytes, without names and payloads.
const recordOverhead, contextEntry, versionOverhead, indexEntry, settledTotal = 14, 22, 3, 17, 42

// Footprint estimates the memory of a key, and that of the tombstone that deleting it would leave.
func Footprint(key object.Key, o *object.Object) (live, deleted int) {
	deleted = recordOverhead + len(key.Name) + contextEntry*len(o.Context)
	if live = deleted + o.Cut; o.Outline != nil {
		live += o.StoredSize()
	}
	for _, c := range o.Cells {
		for i := range c.Versions {
			live += versionOverhead + len(c.Name) + len(c.Versions[i].Payload)
		}
	}
	if o.Deadline() != object.NoDeadline {
		live += indexEntry + len(key.Name)
	}
	if n := kind.Increments(o); n > 0 { // they are ordered writes, so another actor deletes them
		deleted += contextEntry + n*settledTotal
	}
	return live, deleted
}
