package txn

import "slices"

// SetRevisions says whether edits keep the revision of an object: see object.Revision. They must not while a node of
// an earlier release may compare a revision with the digest of a context.
func (b *Base) SetRevisions(on bool) { b.noRevisions.Store(!on) }

// finishRedundant handles edits that changed nothing for clients. They exist only to win over concurrent removals on
// other replicas, so a standalone store drops them.
func (access *Access) finishRedundant() {
	out := &access.out
	if len(out.Edits) == 0 {
		return
	}
	if access.base.Standalone() && !access.opts.Fallback {
		out.Edits = slices.DeleteFunc(out.Edits, func(e Edited) bool { return e.Edit.Redundant() })
	}
	if access.base.noRevisions.Load() {
		// Without its revision an edit that was only signalled would be empty.
		out.Edits = slices.DeleteFunc(out.Edits, func(e Edited) bool { return e.Edit.Touches() == 0 })
		return
	}
	for i := range out.Edits {
		out.Edits[i].Edit.KeepRevision()
	}
}
