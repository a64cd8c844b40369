package pipeline

import (
	"io"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// item is the reply of one command of a segment.
type item struct {
	spec *command.Spec
	// command is what it went to the cluster as. Without one the reply is aside, from start to end.
	command    *cluster.Command
	start, end int
	silent     bool // the client wants no reply
}

// open begins the reply of a local command. It goes aside when replies of keyed commands must come first.
func (p *pipeline) open() (mark int) {
	if p.used > 0 {
		p.s.Out.Buf, p.aside = p.aside, p.s.Out.Buf
	}
	return len(p.s.Out.Buf)
}

// close ends the reply that open began. spec is nil when the command was refused.
func (p *pipeline) close(spec *command.Spec, mark int) {
	p.replied(spec, mark)
	if p.used == 0 {
		return
	}
	end := len(p.s.Out.Buf)
	p.s.Out.Buf, p.aside = p.aside, p.s.Out.Buf
	switch last := len(p.items) - 1; {
	case end == mark:
	case last >= 0 && p.items[last].command == nil:
		p.items[last].end = end
	default:
		p.items = append(p.items, item{start: mark, end: end})
	}
}

// replied counts a command that was run here, whose reply begins at mark, and drops a reply that the client does not
// want.
func (p *pipeline) replied(spec *command.Spec, mark int) {
	reply := p.s.Out.Buf[mark:]
	if len(reply) > 0 && reply[0] == '-' {
		p.h.Stats.CountError(spec, reply)
	}
	if p.muted && p.s.Replies() != frontend.ReplyOn && (spec == nil || !spec.Pushes) { // CLIENT REPLY ON is answered
		p.s.Out.Buf = p.s.Out.Buf[:mark]
	}
	if spec != nil {
		args := p.request.Args
		p.recorder.Meter(spec, args, len(reply))
		if p.request.Shown() || p.debugged {
			args = nil
		}
		p.recorder.Ran(spec, args)
	}
}

// reply replies to the present request with what was made of it elsewhere.
func (p *pipeline) reply(reply []byte, err error) {
	mark := len(p.s.Out.Buf)
	if err != nil {
		p.request.FailErr(err)
	} else {
		p.s.Out.Raw(reply)
	}
	p.replied(p.request.Spec(), mark)
}

// finished counts the request that ended the segment, whose reply begins at mark.
func (p *pipeline) finished(mark int) {
	p.replied(p.request.Spec(), mark)
	p.count()
}

// count adds what was run since the last time to the statistics.
func (p *pipeline) count() {
	now := p.h.Now()
	p.recorder.Flush(p.batch[p.settled:p.next], now.Sub(p.clock), now)
	p.clock, p.settled = now, p.next
}

// countBefore adds what was run before the command that ended the segment.
func (p *pipeline) countBefore() {
	p.next--
	p.count()
	p.next++
}

// settle sends the replies of a segment that the cluster has run.
func (p *pipeline) settle() flow {
	if p.taken > 0 {
		p.owner.budget.give(p.taken)
		p.taken = 0
	}
	if p.sent == 0 {
		p.measure()
	}
	out := &p.s.Out
	for ; p.sent < len(p.items); p.sent++ {
		it := &p.items[p.sent]
		if it.command == nil {
			out.Buf = append(out.Buf, p.aside[it.start:it.end]...)
			continue
		}
		if c := it.command; c.Rest != nil && c.Err == nil && !it.silent {
			go p.sendPages(c)
			return suspended
		}
		p.recorder.Meter(it.spec, it.command.Args, len(it.command.Reply))
		sent := p.sendLong(it)
		if sent {
			continue
		}
		mark := len(out.Buf)
		command.SendReply(out, it.command)
		if len(out.Buf) > mark && out.Buf[mark] == '-' {
			p.h.Stats.CountError(it.spec, out.Buf[mark:])
		}
		if it.silent {
			out.Buf = out.Buf[:mark]
		}
	}
	p.items, p.aside = p.items[:0], p.aside[:0]
	p.used, p.sent = 0, 0
	if !p.ended {
		p.count()
	}
	return proceed
}

// sendPages sends a reply that comes in pages, and goes on. A reply that breaks off ends the connection: the client
// could not tell where the next begins. The time that the client takes to read does not count as the command's.
func (p *pipeline) sendPages(c *cluster.Command) {
	begun := p.h.Now()
	before := p.s.Out.Buf
	p.s.Out.Buf = nil
	ok, bytes := p.s.Send(before), 0
	for page := c.Reply; ok; {
		bytes += len(page)
		ok = p.s.Send(page)
		if !ok {
			break
		}
		var err error
		page, err = c.Rest.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			p.h.Logger.Warn("a reply broke off", "client", p.s.RemoteAddr, "error", err)
			ok = false
		}
	}
	p.recorder.Meter(p.items[p.sent].spec, c.Args, bytes)
	c.Drop()
	c.Reply = nil
	p.clock = p.clock.Add(p.h.Now().Sub(begun))
	p.sent++
	if !ok {
		p.breakOff()
	}
	p.executed()
}

const (
	// longReply is from how many bytes on a reply goes out in the memory that it was made in.
	longReply = 16 << 10
	// gathered is about how many bytes of shorter ones are gathered for one write.
	gathered = 64 << 10
)

// sendLong sends the reply of an item without a copy when it is long. It reports false when somebody else has to append
// it to the others.
func (p *pipeline) sendLong(it *item) bool {
	if it.silent {
		return false
	}
	c, out := it.command, &p.s.Out
	switch n := len(c.Reply); {
	case n >= longReply && c.Err == nil:
		p.s.Queue(c.Reply)
		c.Reply = nil
		return true
	case n <= cap(out.Buf)-len(out.Buf):
	case len(out.Buf)+n > gathered:
		p.s.Queue(nil)
		fallthrough
	default:
		out.Buf = frontend.Grow(out.Buf, min(p.unsent(), gathered))
	}
	return false
}

// unsent is about how many bytes the replies take that are to be sent: many are not to be moved while they gather.
func (p *pipeline) unsent() (bytes int) {
	for i := p.sent; i < len(p.items); i++ {
		if it := &p.items[i]; it.command != nil && !it.silent {
			bytes += len(it.command.Reply)
		}
	}
	return bytes
}

// breakOff ends the session without another reply.
func (p *pipeline) breakOff() {
	for _, c := range p.commands[:p.used] {
		c.Drop()
	}
	p.items, p.ended = p.items[:p.sent], false
	p.s.Close = true
}
