package transaction

import (
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// Single runs one command as a transaction of its own: a script, or a command on keys of several slots. It is used
// again for command after command.
type Single struct {
	r    command.Request
	keys [command.UsualKeys]object.Key
	out  resp.Writer
	last deferred    // what a script has left for its end
	body func(*Txn)  // run, made once
	ran  func(error) // goOn, made once
	done func()
}

// NewSingle returns a Single that calls done when a command completes after Start has returned false.
func NewSingle(done func()) *Single {
	c := &Single{done: done}
	c.body, c.ran = c.run, c.goOn
	return c
}

// Start runs a request and replies to it. It completes as Cluster.Execute does.
func (c *Single) Start(r *command.Request) bool {
	c.r = *r
	c.r.Ctx, c.out.Proto = r.Session.Context(), r.Reply.Proto
	over, err := beginTransaction(&c.r, appendNamedKeys(&c.r, c.keys[:0]), c.r.Spec().ChangesNothing(), c.body, c.ran)
	if !over {
		return false
	}
	return c.end(err)
}

func (c *Single) run(s *Txn) {
	s.mayLeave, s.named = c.r.Spec().Steps, c.r.Spec().Merge != nil
	c.out.Buf = c.out.Buf[:0]
	s.Do(&c.out, c.r.Spec(), c.r.Args)
	c.last = s.last
}

// goOn follows a step that took its time.
func (c *Single) goOn(err error) {
	if c.end(err) {
		c.done()
	}
}

// end replies. It reports false when there is more to do for a script; then a goroutine does that, and goes on.
func (c *Single) end(err error) bool {
	if errors.Is(err, ErrSlowScript) || !c.last.empty() {
		go c.finishScript(err)
		return false
	}
	c.reply(err)
	return true
}

func (c *Single) finishScript(err error) {
	if errors.Is(err, ErrSlowScript) {
		err = runApart(&c.r, &c.out, &c.last)
	}
	if err == nil {
		err = finishDeferred(&c.r, c.last)
	}
	c.reply(err)
	c.done()
}

func (c *Single) reply(err error) {
	c.r.Answer(c.out.Buf, err)
	c.r, c.last = command.Request{}, deferred{}
	if clear(c.keys[:]); cap(c.out.Buf) > keepReply {
		c.out.Buf = nil
	}
}
