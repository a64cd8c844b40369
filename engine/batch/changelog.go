package batch

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// AppendVersions appends a change log record for each key that the committed batch has changed, unless written has the
// digest that it left the key with.
func (b *Batch) AppendVersions(records [][]byte, written map[object.Key]causal.Digest) [][]byte {
	for _, k := range b.order {
		if !k.changed || (nothing(k.Before) && nothing(k.Object)) {
			continue
		}
		switch digest, ok := written[k.Key]; {
		case ok && digest == changelog.VersionOf(k.Object).Digest:
		case k.Before != nil && !k.Object.Context.CoversAll(k.Before.Context):
			records = append(records, versionRecord(changelog.Revert, k.Key, k.Before))
		default:
			records = append(records, versionRecord(changelog.Merge, k.Key, k.Object))
		}
	}
	for _, h := range b.hints.changed {
		if h.after != nil {
			records = append(records, versionRecord(changelog.Merge, h.state.Key, h.after.Object))
		}
	}
	return records
}

func versionRecord(kind changelog.Kind, key object.Key, o *object.Object) []byte {
	v := changelog.VersionOf(o)
	r := changelog.Record{Kind: kind, Time: v.Time, Changes: []changelog.Change{{Key: key, After: v}}}
	return r.Encode()
}
