package command

import (
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// Single runs one command as a transaction of its own: a script, or a command on keys of several slots. It is used
// again for command after command.
type Single struct {
	r    Request
	keys [usualKeys]object.Key
	out  resp.Writer
	last deferred    // what a script has left for its end
	body func(*Step) // run, made once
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
func (c *Single) Start(r *Request) bool {
	c.r = *r
	c.r.Ctx, c.out.Proto = r.Session.Context(), r.Reply.Proto
	over, err := c.r.begin(c.r.appendKeys(c.keys[:0]), c.r.spec.ChangesNothing(), c.body, c.ran)
	if !over {
		return false
	}
	return c.end(err)
}

func (c *Single) run(s *Step) {
	s.mayLeave, s.named = c.r.spec.Steps, c.r.spec.Merge != nil
	c.out.Buf = c.out.Buf[:0]
	s.Do(&c.out, c.r.spec, c.r.Args)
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
		err = c.r.apart(&c.out, &c.last)
	}
	if err == nil {
		err = c.r.finish(c.last)
	}
	c.reply(err)
	c.done()
}

func (c *Single) reply(err error) {
	c.r.answer(c.out.Buf, err)
	c.r, c.last = Request{}, deferred{}
	if clear(c.keys[:]); cap(c.out.Buf) > keepReply {
		c.out.Buf = nil
	}
}
