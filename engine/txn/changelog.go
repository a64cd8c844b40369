package txn

import (
	"cmp"

	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
)

// describeWrites returns the change log's record of the function's own writes, or nil if there are none or the log is
// off. The function's limits apply, so a long scan for it also restarts the function.
func (access *Access) describeWrites() *changelog.Record {
	describe := access.base.ChangeLog.Describer()
	if describe == nil {
		return nil
	}
	r := &changelog.Record{Kind: changelog.Write}
	for _, e := range access.writes {
		if !access.isOwnWrite(e) {
			continue
		}
		name, after := e.Key.Name, e.result
		c := changelog.Change{
			Key: e.Key.Key, Before: record.Digest(e.Object), After: changelog.VersionOf(after),
			Large: changelog.IsLarge(after), Source: e.copySource(),
		}
		if e.edit != nil && (e.origin == merged || e.origin == assigned) {
			c.Before = record.Digest(e.current)
		}
		switch {
		case c.Source != nil:
		case e.edit != nil:
			c.Effect, c.Partial = describe(name, e.edit.Base(), after, e.edit.Delta(after))
		case !after.Outline.External():
			c.Effect, _ = describe(name, nil, after, nil)
		}
		if c.After.Time == 0 {
			c.After.Time = access.newDot(nil).Time
		}
		// Use the earliest time: a write that depends on one of the changes has seen only that change's time.
		r.Time, r.Changes = min(cmp.Or(r.Time, c.After.Time), c.After.Time), append(r.Changes, c)
	}
	if len(r.Changes) == 0 {
		return nil
	}
	return r
}

// isOwnWrite reports whether a change originates here. A standalone store also writes by forgetting and moving objects.
func (access *Access) isOwnWrite(e *entry) bool {
	return e.edit != nil || (access.standalone && !e.isHint() && record.Digest(e.Object) != record.Digest(e.result))
}

// appendLogged appends the encoding of writes, which may be nil, and a record for each other change.
func (access *Access) appendLogged(records [][]byte, writes *changelog.Record) [][]byte {
	add := func(kind changelog.Kind, key object.Key, o *object.Object) {
		v := changelog.VersionOf(o)
		r := changelog.Record{Kind: kind, Time: v.Time, Changes: []changelog.Change{{Key: key, After: v}}}
		records = append(records, r.Encode())
	}
	if writes != nil {
		records = append(records, writes.Encode())
	}
	for _, e := range access.writes {
		switch {
		case e.isHint():
			if e.size > 0 {
				add(changelog.Merge, e.Key.Key, e.hint.Object)
			}
		case !e.visible() || (writes != nil && access.isOwnWrite(e)):
		case e.Object != nil && !e.result.Context.CoversAll(e.Object.Context):
			add(changelog.Revert, e.Key.Key, e.Object)
		default:
			add(changelog.Merge, e.Key.Key, e.result)
		}
	}
	return records
}

// copied records that a key is a copy of another. It holds while the key's edit has this number of touches.
type copied struct {
	source  changelog.Source
	touches int
}

// Copied notes for the change log that the function has just made to a copy of o, which Object returned for from. The
// note is omitted unless o is a stored version: not edited by the function, and hiding no expired field.
func (access *Access) Copied(from, to object.Key, o *object.Object) {
	if raw := access.Raw(from); raw != nil && kind.WithoutExpiredFields(raw, access.ExpiryTime()) == raw {
		access.noteCopy(from, to, o)
	}
}

func (access *Access) noteCopy(from, to object.Key, o *object.Object) {
	if changelog.IsLarge(o) && !access.Changed(from) {
		e := access.entry(to)
		e.source = &copied{changelog.Source{Key: from, Digest: o.Context.Digest()}, e.touches()}
	}
}

// copySource returns the source of a key if its last change was a noted copy, and otherwise nil.
func (e *entry) copySource() *changelog.Source {
	if e.source != nil && e.source.touches == e.touches() {
		return &e.source.source
	}
	return nil
}

func (e *entry) touches() int {
	if e.edit == nil {
		return 0
	}
	return e.edit.Touches()
}
