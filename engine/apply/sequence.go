package apply

import (
	"slices"

	"github.com/kindredkv/kindred/engine/txn"
)

// A sequence is tasks that run in order although they are in several shards. It joins a commit group as a transaction
// does, but each task commits on its own. A task that needs the slow path goes to its shard, and the rest follows it.

// DoInOrder is Do for tasks that must all take effect in order. done must not be nil.
func (all *Shards) DoInOrder(tasks []*Task, done func()) bool {
	elsewhere := func(t *Task) bool { return all.index(t.Slot) != all.index(tasks[0].Slot) }
	if len(all.shards) == 1 || !slices.ContainsFunc(tasks, elsewhere) {
		return all.submit(tasks, &submission{done: done, inOrder: true})
	}
	return all.Transact(&Txn{Tasks: tasks, sequence: true}, done)
}

// runSequence runs tasks up to the first that needs the slow path, and returns how many have run.
func (g *commitGroup) runSequence(tasks []*Task) int {
	now := g.all.base.Now().UnixMilli()
	for i, t := range tasks {
		sh := g.all.shard(t.Slot)
		if t.Large || slices.ContainsFunc(sh.slowRuns, func(b *slowRun) bool { return b.blocks(t) }) {
			return i
		}
		err := g.runner.Run(t.Func, t.options(now, mayRunSlow(t)))
		if err != txn.ErrRestart {
			t.commit(g.runner, &g.commit, err)
		}
		g.runner.End()
		if err == txn.ErrRestart {
			return i
		}
	}
	return len(tasks)
}

// resumeSequence runs the tasks that a group has left. Its result is that of Do.
func (all *Shards) resumeSequence(tasks []*Task, done func()) bool {
	return all.Do(tasks[:1], func() {
		if finished := all.DoInOrder(tasks[1:], done); finished {
			done()
		}
	}) && all.DoInOrder(tasks[1:], done)
}
