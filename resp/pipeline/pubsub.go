package pipeline

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/resp/command"
)

// In a cluster, PUBLISH waits for the commands before it, and for the receiver counts of other nodes. To pay for
// that only once, a segment collects its messages, and sends them in order after its keyed commands.

// maxMessageBytes ends a segment, because the queues to other nodes drop messages when they are full.
const maxMessageBytes = 16 << 10

// messages are those of a segment.
type messages struct {
	list  []*message
	bytes int
}

type message struct {
	pubsub.Message
	args      [][]byte
	receivers int64
}

// gatherMessage looks at the command that has ended the segment, and reports whether it has joined it instead. That of
// a subscriber cannot, since it may add to the client's own output, and a large one is copied on a goroutine.
func (p *pipeline) gatherMessage() (joined bool) {
	spec, args := p.request.Spec(), p.request.Args
	if !spec.Publishes() || p.debugged || p.s.Subscriptions() > 0 || p.inPlace.unflushed || p.h.Cluster.Standalone() ||
		p.h.Cluster.Regions().LivesElsewhere(args[1]) || command.SizeOf(args) >= largeBatch {
		return false
	}
	m := &message{Message: spec.Message(args), args: args}
	p.messages = messages{append(p.messages.list, m), p.messages.bytes + command.SizeOf(args)}
	p.items, p.ended = append(p.items, item{spec: spec, message: m, silent: p.muted}), false
	p.recorder.Ran(spec, args)
	return true
}

// publish sends the segment's messages, if it has any left, and waits for their counts.
func (p *pipeline) publish() flow {
	list := p.messages.list
	if len(list) == 0 {
		return proceed
	}
	p.messages = messages{}
	p.ticket.Leave()
	var open atomic.Int32
	open.Store(int32(len(list)) + 1)
	for _, m := range list {
		counted := func(receivers int64) {
			m.receivers = receivers
			if left := open.Add(-1); left == 0 {
				p.executed()
			}
		}
		if receivers, all := p.h.Cluster.Channels().Publish(m.Message, counted); all {
			counted(receivers)
		}
	}
	return open.Add(-1) == 0
}

// sendCount writes the reply to a message, and releases it.
func (p *pipeline) sendCount(it *item) {
	replyStart := len(p.s.Out.Buf)
	if !it.silent {
		p.s.Out.Int(it.message.receivers)
	}
	p.recorder.Meter(it.spec, it.message.args, len(p.s.Out.Buf)-replyStart)
	it.message = nil
}

// Neither the reply to SUBSCRIBE nor a later command may overtake the subscription on its way to the other nodes.
// Consecutive changes of subscriptions wait for that together.

// mustAwaitSubscriptions reports whether the next command has to wait for awaitSubscriptions.
func (p *pipeline) mustAwaitSubscriptions() bool {
	if !p.subscribed {
		return false
	}
	spec := p.h.TableFor(p.s).Find(p.batch[p.next])
	return spec == nil || !spec.Pushes
}

func (p *pipeline) awaitSubscriptions() flow {
	if !p.subscribed {
		return proceed
	}
	p.subscribed = false
	return flow(p.h.Cluster.Channels().Propagated(func() {
		p.clock = p.h.Now()
		go p.resume()
	}))
}
