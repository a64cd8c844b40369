package coordinator

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// The change of a marked command may be taken back for as long as only this store holds it. An answer or a read that has seen such a change waits
// until another store has it.

// shown is what an answer has of a key.
type shown struct {
	key     object.Key
	context causal.Context // nil: all that the store has
}

// whenShared has then called once, when other stores hold all that is shown, or some of it was taken back. then must not block.
func (c *Coordinator) whenShared(all []shown, then func(kept bool)) {
	var left atomic.Int32
	var undone atomic.Bool
	one := func(kept bool) {
		if !kept {
			undone.Store(true)
		}
		if left.Add(-1) == 0 {
			then(!undone.Load())
		}
	}
	left.Store(int32(len(all)))
	for _, s := range all {
		if waits := c.unshared.Await(s.key, s.context, one); !waits {
			one(true)
		}
	}
}

// show answers a request of another coordinator. It refuses the request when some of what the reply has was taken back.
func (c *Coordinator) show(request *transport.Request, status uint8, reply []byte, all []shown) {
	if len(all) == 0 || mutant.ShowsUnshared {
		c.respond(request, status, reply)
		return
	}
	reply = bytes.Clone(reply) // the caller uses its buffer again
	c.whenShared(all, func(kept bool) {
		if kept {
			c.respond(request, status, reply)
		} else {
			request.Respond(StatusRefused)
		}
	})
}

// shown are the objects with unshared changes in the reply to a request for digests.
func (w *served) shown(r *servedRequest) (all []shown) {
	for j := r.from; j < r.to && !r.brings(); j++ {
		if q := &w.queries[j]; q.own != nil && !q.seen && w.c.unshared.Has(q.key) {
			all = append(all, shown{q.key, object.ContextOf(q.own)})
		}
	}
	return all
}

// finishReads finishes a batch that has only read. Where it has seen what is taken back it runs anew. It waits for half a timeout at most: a node
// that is cut off must go on.
func (b *batch) finishReads() {
	all, commands := b.unsharedReads()
	if len(all) == 0 || mutant.ReadsUnshared {
		b.finish()
		return
	}
	c := b.c
	var first sync.Once
	goOn := func(kept bool) {
		first.Do(func() {
			c.running.goOn(commands, b.finish, func() {
				finished := kept
				if !kept {
					finished = b.runAnew(commands)
				}
				callIfFinished(finished, b.finish)
			})
		})
	}
	timer := time.AfterFunc(b.settings.Timeout/2, func() { goOn(true) })
	c.whenShared(all, func(kept bool) {
		timer.Stop()
		goOn(kept)
	})
}

// unsharedReads are the keys with unshared changes that the batch has read. Where there are some, commands are all that have a reply.
func (b *batch) unsharedReads() (all []shown, commands []*Command) {
	if b.step != nil || !b.c.unshared.Any() {
		return nil, nil
	}
	for i := range b.ops {
		for key := range b.ops[i].Keys {
			if !b.ops[i].failed() && b.c.unshared.Has(key) {
				all = append(all, shown{key: key})
			}
		}
	}
	for i := 0; len(all) > 0 && i < len(b.ops); i++ {
		if !b.ops[i].failed() {
			commands = append(commands, b.ops[i].command)
		}
	}
	return all, commands
}

// runAnew takes back the replies of the batch, and executes its commands as another. It reports whether they are done.
func (b *batch) runAnew(commands []*Command) bool {
	for i := range b.ops {
		b.ops[i].dropReply()
	}
	return b.c.Execute(commands, b.finish)
}
