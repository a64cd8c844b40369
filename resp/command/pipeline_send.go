package command

import (
	"io"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// sendPages sends a reply that comes in pages, and goes on. A reply that breaks off ends the connection: the client could not tell
// where the next begins. The time that the client takes to read does not count as the command's.
func (p *pipeline) sendPages(c *cluster.Command) {
	begun := p.h.Now()
	before := p.s.Out.Buf
	p.s.Out.Buf = nil
	ok, bytes := p.s.Send(before), 0
	for page := c.Reply; ok; {
		bytes += len(page)
		if ok = p.s.Send(page); !ok {
			break
		}
		var err error
		if page, err = c.Rest.Next(); err == io.EOF {
			break
		} else if err != nil {
			p.h.Logger.Warn("a reply broke off", "client", p.s.RemoteAddr, "error", err)
			ok = false
		}
	}
	p.meter(p.items[p.sent].spec, c.Args, bytes)
	c.Drop()
	c.Reply = nil
	p.clock = p.clock.Add(p.h.Now().Sub(begun))
	if p.sent++; !ok {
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

// sendLong sends the reply of an item without a copy when it is long. It reports false when somebody else has to append it to the others.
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
	p.items, p.slow = p.items[:p.sent], nil
	p.s.Close = true
}

// SendReply appends the reply of a command that the cluster has run.
func SendReply(w *resp.Writer, c *cluster.Command) {
	c.Drop() // nobody wants it
	if c.Err != nil {
		w.Error(errorText(c.Err))
		return
	}
	w.Raw(c.Reply)
}
