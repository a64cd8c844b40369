package transaction

import (
	"errors"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// Single runs one command as a transaction: a script, or a command on keys of several slots. It can be reused once the
// command has completed.
type Single struct {
	r           command.Request
	keys        [command.UsualKeys]object.Key
	names       mem.Strings // of keys
	out         resp.Writer
	deferredOps deferred    // work deferred until after the commit
	fn          func(*Txn)  // run, bound once
	ran         func(error) // resume, bound once
	done        func()
}

// NewSingle returns a Single that calls done when a command completes after Start has returned false.
func NewSingle(done func()) *Single {
	c := &Single{done: done}
	c.fn, c.ran = c.run, c.resume
	return c
}

// Start runs a request and replies to it. It returns true if it has completed; otherwise done is called later.
func (c *Single) Start(r *command.Request) bool {
	c.r = *r
	c.r.Ctx, c.out.Proto = r.Session.Context(), r.Reply.Proto
	keys := appendNamedKeys(&c.r, c.keys[:0], &c.names)
	if packed := packScript(&c.r, keys); packed != nil {
		return c.startInSlot(packed, keys)
	}
	return c.startHere(keys)
}

func (c *Single) startHere(keys []object.Key) bool {
	completed, err := beginTransaction(&c.r, keys, c.r.Spec().ChangesNothing(), c.fn, c.ran)
	return completed && c.end(err)
}

func (c *Single) startInSlot(packed *slotScript, keys []object.Key) bool {
	executed := func() (completed bool) {
		reply, ran := packed.outcome()
		if !ran {
			return c.startHere(keys)
		}
		c.out.Buf = mem.Append(c.out.Buf[:0], reply)
		c.reply(packed.Err)
		return true
	}
	finished := c.r.Handler.Cluster.Execute([]*cluster.Command{&packed.Command}, func() {
		if completed := executed(); completed {
			c.done()
		}
	})
	return finished && executed()
}

func (c *Single) run(s *Txn) {
	s.interruptible, s.named = c.r.Spec().IsScript, s.hasKeysOf(&c.r)
	c.out.Buf = c.out.Buf[:0]
	s.Do(&c.out, c.r.Spec(), c.r.Args)
	s.finishFlushes()
	c.deferredOps = s.deferredOps
}

// resume continues after a transaction that completed asynchronously.
func (c *Single) resume(err error) {
	if c.end(err) {
		c.done()
	}
}

// end replies. If a script has work left, it starts a goroutine that finishes it and calls done, and reports false.
func (c *Single) end(err error) bool {
	if errors.Is(err, ErrSlowScript) || !c.deferredOps.empty() {
		go c.finishScript(err)
		return false
	}
	c.reply(err)
	return true
}

func (c *Single) finishScript(err error) {
	if errors.Is(err, ErrSlowScript) {
		err = runOptimistic(&c.r, &c.out, &c.deferredOps)
	}
	if err == nil {
		err = finishDeferred(&c.r, c.deferredOps)
	}
	c.reply(err)
	c.done()
}

func (c *Single) reply(err error) {
	c.r.ReplyWith(c.out.Buf, err)
	c.r, c.deferredOps = command.Request{}, deferred{}
	clear(c.keys[:])
	if cap(c.out.Buf) > keepReply {
		c.out.Buf = nil
	}
}
