package txn

import "github.com/kindredkv/kindred/engine/object"

// SetRevisions says whether edits keep the revision of an object: see object.Revision. They must not while a node of
// an earlier release may compare a revision with the digest of a context.
func (b *Base) SetRevisions(on bool) { b.noRevisions.Store(!on) }

// finishRedundant reports whether an edit is to be written. One that changed nothing for clients exists only to win
// over concurrent removals on other replicas, so a standalone store drops it.
func (access *Access) finishRedundant(e *object.Edit) bool {
	if access.standalone && !access.opts.AnyFallback && e.Redundant() {
		return false
	}
	if access.base.noRevisions.Load() {
		return e.Touches() > 0 // without its revision, an edit that was only signalled would be empty
	}
	e.KeepRevision()
	return true
}
