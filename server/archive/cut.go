package archive

import (
	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/object"
)

// cutKeys follows the packs of a unit in order, and finds the keys that continue into or out of a damaged one.
type cutKeys struct {
	keys map[object.Key]bool

	last    object.Key // of the latest record
	missing int        // how many bytes its encoding still lacks
	more    bool       // further parts of it follow
	skipped bool       // a damaged pack has come since
}

func (c *cutKeys) addPack(records []backup.Record) {
	for _, r := range records {
		if c.skipped && r.Form != backup.Whole && r.Form != backup.First {
			c.keys[r.Key] = true
		}
		if r.Form != backup.Rest {
			c.missing, c.more = r.Size, r.Form == backup.First || r.Form == backup.More
		}
		c.last, c.missing, c.skipped = r.Key, c.missing-len(r.Object), false
	}
}

func (c *cutKeys) skipPack() {
	if c.missing > 0 || c.more {
		c.keys[c.last] = true
	}
	c.skipped = true
}
