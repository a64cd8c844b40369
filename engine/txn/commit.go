package txn

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mutant"
)

// GroupCommit is the functions that have committed since the log was last flushed. The zero value is empty.
type GroupCommit struct {
	wrote    bool
	changes  int
	logged   [][]byte // for the change log
	woken    []object.Key
	observed []Observed
}

// Commit applies the changes of a successful Run, and appends them to their parts. Nobody may be told of them before
// the group is flushed.
func (r *Runner) Commit(g *GroupCommit) error {
	access, base := &r.access, r.access.base
	if len(access.writes) == 0 {
		return nil
	}
	if err := access.writer.Err(); err != nil {
		return err
	}
	mutant.Reach(mutant.BeforeCommit, uint64(base.DB.Node()))
	for _, e := range access.entries {
		e.Release() // or the commit would copy pages instead of changing them
	}
	if len(access.deltas) > 0 && base.KeepsBacklog.Load() {
		base.Backlog.Add(access.deltas)
	}
	if err := access.writer.Commit(access.opts.Unforced); err != nil {
		return err
	}

	g.wrote = true
	for _, e := range access.writes {
		if e.reported() {
			*e.part.Changes = append(*e.part.Changes, e.change)
		}
		if event, ok := eventOf(e, access.opts.Now); ok {
			base.absences.count(event)
		}
		g.note(base, e)
	}
	if base.ChangeLog.On() {
		g.logged = access.appendLogged(g.logged, r.logged)
	}
	return nil
}

// note updates the counts and collects the notifications for a changed key.
func (g *GroupCommit) note(base *Base, e *entry) {
	if base.Watched.Has(e.Key.Key) {
		g.woken = append(g.woken, e.Key.Key)
	}
	if e.isHint() {
		base.Hints.Replace(e.Key.Key, e.Header.Debts, len(e.Value), e.hint.Debts, e.size)
		if e.edit != nil {
			base.hintDots.set(e.Key.Hash, e.edit.Dot().Time)
		}
		// Delivering a hint changes only its list of recipients, which is not reported.
		if e.size > 0 && base.Observer.On() && record.Digest(e.hint.Object) != record.Digest(e.Object) {
			g.observe(e, e.hint.Object)
		}
		return
	}
	changes, watched := e.changes()
	g.changes += changes
	if watched && base.Observer.On() {
		g.observe(e, e.result)
	}
}

func (g *GroupCommit) observe(e *entry, state *object.Object) {
	g.observed = append(g.observed, Observed{Key: e.Key.Key, Digest: record.Digest(state), By: e.part.Origin})
}

// changes returns how many changes an object's write counts as, and whether client-side caches must learn of it.
func (e *entry) changes() (n int, watched bool) {
	if !e.visible() {
		return 0, false
	}
	content, watched := object.CompareRevisions(e.Object, e.result)
	if content && e.edit != nil {
		n = e.edit.Changes()
	}
	if content && e.origin != notReplaced && e.origin != renamed {
		n++
	}
	return n, watched
}

// visible reports whether clients may notice the change of an object. They do not notice a reaped tombstone.
func (e *entry) visible() bool {
	return (storage.FlagsOf(e.Value)|e.flags)&storage.Live != 0 && e.origin != reindexed
}

// Absorb moves another group's commits, which were made in place, into g.
func (g *GroupCommit) Absorb(o *GroupCommit) {
	g.wrote, g.changes, g.observed = g.wrote || o.wrote, g.changes+o.changes, append(g.observed, o.observed...)
	o.wrote, o.changes, o.observed = false, 0, reuse(o.observed)
}

// Observed reports whether Flush has keys to report to the Observer.
func (g *GroupCommit) Observed() bool { return len(g.observed) > 0 }

// Flush makes the group's commits durable, publishes them, and empties it. Unless they were made in place, the caller
// must still hold their shards. After an error the commits are in doubt.
func (g *GroupCommit) Flush(base *Base) error {
	err := base.DB.Flush()
	if err == nil && g.wrote {
		mutant.Reach(mutant.AfterCommit, uint64(base.DB.Node()))
		base.Commits.Add(1)
		base.Changes.Add(uint64(g.changes))
		if len(g.logged) > 0 {
			base.ChangeLog.Append(g.logged...)
		}
		base.Observer.Notify(g.observed) // a client that is woken has its invalidations
		base.Watched.Notify(g.woken)
		base.Flushed()
	}
	*g = GroupCommit{logged: reuse(g.logged), woken: reuse(g.woken), observed: reuse(g.observed)}
	return err
}
