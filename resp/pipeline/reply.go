package pipeline

import (
	"io"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// item is the reply of one command of a segment.
type item struct {
	spec *command.Spec
	// The reply is that of command or message. Without a spec, it is pipeline.buffered[start:end].
	command    *cluster.Command
	message    *message
	start, end int
	silent     bool // the client wants no reply
}

// beginReply starts the reply of a local command and returns its offset. If replies of keyed commands must come first,
// it redirects the session's output to p.buffered.
func (p *pipeline) beginReply() (replyStart int) {
	if len(p.items) > 0 {
		p.s.Out.Buf, p.buffered = p.buffered, p.s.Out.Buf
	}
	return len(p.s.Out.Buf)
}

// endReply ends the reply that beginReply started. spec is nil if the command was rejected or only queued.
func (p *pipeline) endReply(spec *command.Spec, replyStart int) {
	p.replied(spec, replyStart)
	if len(p.items) == 0 {
		return
	}
	end := len(p.s.Out.Buf)
	p.s.Out.Buf, p.buffered = p.buffered, p.s.Out.Buf
	switch last := len(p.items) - 1; {
	case end == replyStart:
	case p.items[last].spec == nil:
		p.items[last].end = end
	default:
		p.items = append(p.items, item{start: replyStart, end: end})
	}
}

// replied records statistics for a command that ran here, and drops its reply, which begins at replyStart, if the
// client has turned replies off.
func (p *pipeline) replied(spec *command.Spec, replyStart int) {
	reply := p.s.Out.Buf[replyStart:]
	if len(reply) > 0 && reply[0] == '-' {
		p.recorder.Failed(spec, reply)
	}
	if p.queued != nil {
		p.recorder.RanQueued(p.queued, reply)
		p.queued = nil
	}
	if p.muted && p.s.Replies() != frontend.ReplyOn && (spec == nil || !spec.Pushes) { // CLIENT REPLY ON is answered
		p.s.Out.Buf = p.s.Out.Buf[:replyStart]
	}
	if spec != nil {
		p.recorder.Meter(spec, p.request.Args, len(reply))
		p.recorder.RanUnshown(spec, p.request.Args)
		if !p.request.Shown() && !p.debugged {
			p.h.Show(p.s, spec, p.request.Args)
		}
	}
}

// reply writes a result that was computed elsewhere as the reply to the current request.
func (p *pipeline) reply(reply []byte, err error) {
	replyStart := len(p.s.Out.Buf)
	if err != nil {
		p.request.FailErr(err)
	} else {
		p.s.Out.Raw(reply)
	}
	p.replied(p.request.Spec(), replyStart)
}

// finished records the request that ended the segment, whose reply begins at replyStart.
func (p *pipeline) finished(replyStart int) {
	p.replied(p.request.Spec(), replyStart)
	p.flushStats()
}

// flushStats adds the commands run since the previous call to the statistics.
func (p *pipeline) flushStats() {
	now := p.h.Now()
	p.recorder.Flush(now.Sub(p.clock), now)
	p.clock = now
}

// flushStatsBefore is flushStats for the commands of a segment, if it has any. The one that ended it is timed alone.
func (p *pipeline) flushStatsBefore() {
	if p.recorder.Pending() {
		p.flushStats()
	}
}

// sendReplies writes, in order, the replies of a segment that the cluster has run.
func (p *pipeline) sendReplies() flow {
	if p.sent == 0 {
		p.resizeSegment()
		p.ticket.Leave()
	}
	out := &p.s.Out
	for ; p.sent < len(p.items); p.sent++ {
		it := &p.items[p.sent]
		if it.message != nil {
			p.sendCount(it)
			continue
		}
		if it.command == nil {
			out.Buf = append(out.Buf, p.buffered[it.start:it.end]...)
			continue
		}
		if c := it.command; c.Remainder != nil && c.Err == nil && !it.silent {
			go p.sendPages(c)
			return suspended
		}
		p.recorder.Meter(it.spec, it.command.Args, len(it.command.Reply))
		sent := p.sendLong(it)
		if sent {
			continue
		}
		replyStart := len(out.Buf)
		p.h.SendReply(p.s, out, it.command)
		if len(out.Buf) > replyStart && out.Buf[replyStart] == '-' {
			p.recorder.Failed(it.spec, out.Buf[replyStart:])
		}
		if it.silent {
			out.Buf = out.Buf[:replyStart]
		}
	}
	p.items, p.buffered = p.items[:0], p.buffered[:0]
	p.used, p.sent = 0, 0
	p.flushStatsBefore()
	return proceed
}

// sendPages streams a paged reply, and resumes. An error part way closes the connection, because the client could not
// find the start of the next reply. The time the client spends reading is not part of the command's duration.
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
		page, err = c.Remainder.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			p.h.Logger.Warn("paged reply failed; closing the connection", "client", p.s.RemoteAddr, "error", err)
			ok = false
		}
	}
	p.recorder.Meter(p.items[p.sent].spec, c.Args, bytes)
	c.Drop()
	c.Reply = nil
	p.clock = p.clock.Add(p.h.Now().Sub(begun))
	p.sent++
	if !ok {
		p.abort()
	}
	p.executed()
}

const (
	// longReply is the size in bytes from which a reply is sent without being copied.
	longReply = 16 << 10
	// writeSize is about how many bytes of shorter replies are combined into one write.
	writeSize = 64 << 10
)

// sendLong queues a long reply without copying it. For any other it prepares the output buffer and reports false, and
// the caller appends the reply.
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
	case len(out.Buf)+n > writeSize:
		p.s.Queue(nil)
		fallthrough
	default:
		out.Buf = mem.Grow(out.Buf, min(p.unsent(), writeSize))
	}
	return false
}

// unsent estimates the size of the remaining replies, so that the output buffer need not grow repeatedly.
func (p *pipeline) unsent() (bytes int) {
	for i := p.sent; i < len(p.items); i++ {
		if it := &p.items[i]; it.command != nil && !it.silent {
			bytes += len(it.command.Reply)
		}
	}
	return bytes
}

// abort closes the session without further replies.
func (p *pipeline) abort() {
	for _, c := range p.commands[:p.used] {
		c.Drop()
	}
	p.items, p.messages, p.ended = p.items[:p.sent], messages{}, false
	p.s.Close = true
}
