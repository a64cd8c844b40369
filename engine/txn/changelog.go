package txn

import (
	"slices"

	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// DoLogged is Do for a function that may write. While the log is on, it returns a record of the writes. The record is
// built under the function's own options, so a long scan for it also moves to the slow path.
func (r *Runner) DoLogged(fn Func, log *changelog.Log) (*changelog.Record, error) {
	err := r.Do(fn)
	describe := log.Describer()
	if err != nil || describe == nil || r.access.failed != nil {
		return nil, err
	}
	last := &recorder{describe: describe}
	err = r.Do(last)
	return last.record, err
}

// recorder is a txn function that describes the writes of the previous one.
type recorder struct {
	describe changelog.Describer
	record   *changelog.Record
}

func (r *recorder) Run(access *Access) {
	out, describe := &access.out, r.describe
	changes := access.replacements(describe)
	for i := range out.Edits {
		e := &out.Edits[i]
		before, after := e.Edit.Base(), e.Result(access.base, access.source.Batch(e.Key))
		c := changelog.Change{Key: e.Key, After: changelog.VersionOf(after), Large: changelog.IsLarge(after)}
		c.Source = access.sourceOf(e.Key)
		if c.Source == nil {
			c.Effect, c.Partial = describe(e.Key.Name, before, after, e.Edit.Delta(after))
		}
		if access.isRemoved(e.Key) {
			before = access.stored(e.Key)
		}
		c.Before = changelog.VersionOf(before).Digest
		changes = append(changes, c)
	}
	if len(changes) == 0 {
		return
	}
	// Use the earliest time: a write that depends on one of the changes has seen only that change's time.
	r.record = &changelog.Record{Kind: changelog.Write, Time: changes[0].After.Time, Changes: changes}
	for i := range changes {
		r.record.Time = min(r.record.Time, changes[i].After.Time)
	}
}

// replacements returns the writes that a standalone store makes without an edit: forgotten keys, and objects moved as
// they are.
func (access *Access) replacements(describe changelog.Describer) (changes []changelog.Change) {
	var all []Merged
	if access.base.Standalone() {
		all = slices.Clip(access.out.Merged)
	}
	for _, removed := range access.removed.keys {
		all = append(all, Merged{Key: removed.key.Key, Object: &object.Object{}})
	}
	for _, m := range all {
		c := changelog.Change{Key: m.Key, After: changelog.VersionOf(m.Object), Large: changelog.IsLarge(m.Object)}
		c.Before = changelog.VersionOf(access.stored(m.Key)).Digest
		if c.Before == c.After.Digest || access.find(m.Key) != nil {
			continue
		}
		if c.After.Time == 0 {
			dot, err := access.base.NewDot(nil, access.out.Now)
			if err != nil {
				access.fail(err)
			}
			c.After.Time = dot.Time
		}
		c.Source = access.sourceOf(m.Key)
		// Rows that come with an object cannot be read before the commit.
		if c.Source == nil && m.Object.Outline == nil {
			c.Effect, _ = describe(m.Key.Name, nil, m.Object, nil)
		}
		changes = append(changes, c)
	}
	return changes
}

// copied records that a key is a copy of another. It holds while the key's edit has this number of touches.
type copied struct {
	source  changelog.Source
	touches int
}

// Copied notes for the change log that the function has just made to a copy of o, which Object returned for from. The
// note is omitted unless o is a stored version: not edited by the function, and hiding no expired field.
func (access *Access) Copied(from, to object.Key, o *object.Object) {
	if !changelog.IsLarge(o) || access.Changed(from) {
		return
	}
	if raw := access.Raw(from); raw != nil && kind.WithoutExpiredFields(raw, access.ExpiryTime()) == raw {
		access.noteCopy(from, to, o)
	}
}

func (access *Access) noteCopy(from, to object.Key, o *object.Object) {
	if !changelog.IsLarge(o) {
		return
	}
	if access.copies == nil {
		access.copies = map[object.Key]copied{}
	}
	access.copies[to] = copied{changelog.Source{Key: from, Digest: o.Context.Digest()}, access.touches(to)}
}

// sourceOf returns the source of a key if its last change was a noted copy, and otherwise nil.
func (access *Access) sourceOf(key object.Key) *changelog.Source {
	if c, ok := access.copies[key]; ok && c.touches == access.touches(key) {
		return &c.source
	}
	return nil
}

func (access *Access) touches(key object.Key) int {
	if e := access.find(key); e != nil {
		return e.Touches()
	}
	return 0
}

// stored returns a key as it was before the function.
func (access *Access) stored(key object.Key) *object.Object {
	o, err := access.source.Load(key)
	if err != nil {
		access.fail(err)
	}
	return o
}

// RawSnapshot is Raw with context and rows from one snapshot. A view provides that only to long reads, so the function
// restarts as one.
func (access *Access) RawSnapshot(key object.Key) *object.Object {
	o := access.Raw(key)
	if access.opts.ReadOnly && inRows(o) && !(*Reader)(access).MayWalk() {
		return nil
	}
	return o
}
