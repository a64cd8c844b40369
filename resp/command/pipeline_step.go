package command

import (
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// single is the command that ended a stretch, as a step of its own: a script, or a command on keys of several slots. It is used again with its pipeline.
type single struct {
	p    *pipeline
	r    Request
	keys [usualKeys]object.Key
	out  resp.Writer
	last deferred    // what a script has left for its end
	body func(*Step) // run, made once
	done func(error) // goOn, made once
}

// stepped runs the command that ended the stretch as a step. It reports true when that is done; otherwise the pipeline goes on later.
func (p *pipeline) stepped() bool {
	if p.single == nil {
		p.single = &single{p: p}
		p.single.body, p.single.done = p.single.run, p.single.goOn
	}
	c := p.single
	c.r, p.slow = p.request, nil
	c.r.Ctx, c.out.Proto = p.s.Context(), p.s.Out.Proto
	over, err := c.r.begin(c.r.appendKeys(c.keys[:0]), c.r.spec.changesNothing(), c.body, c.done)
	return over && c.end(err)
}

func (c *single) run(s *Step) {
	s.mayLeave, s.named = c.r.spec.Steps, c.r.spec.Merge != nil
	c.out.Buf = c.out.Buf[:0]
	s.Do(&c.out, c.r.spec, c.r.Args)
	c.last = s.last
}

// goOn follows a step that took its time.
func (c *single) goOn(err error) {
	if c.end(err) {
		c.p.goOn()
	}
}

// end replies. It reports false when there is more to do for a script; then a goroutine does that, and goes on.
func (c *single) end(err error) bool {
	if errors.Is(err, errSlowScript) || !c.last.empty() {
		go c.finishScript(err)
		return false
	}
	c.reply(err)
	return true
}

func (c *single) finishScript(err error) {
	if errors.Is(err, errSlowScript) {
		err = c.r.apart(&c.out, &c.last)
	}
	if err == nil {
		err = c.r.finish(c.last)
	}
	c.reply(err)
	c.p.goOn()
}

func (c *single) reply(err error) {
	c.p.ended(&c.r, c.out.Buf, err)
	c.r, c.last = Request{}, deferred{}
	if clear(c.keys[:]); cap(c.out.Buf) > keepReply {
		c.out.Buf = nil
	}
}
