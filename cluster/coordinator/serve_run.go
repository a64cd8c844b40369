package coordinator

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// servedRun is a request with forwarded commands. It is pooled, along with the commands and their buffers.
type servedRun struct {
	c        *Coordinator
	request  *transport.Request
	commands pool[Command]
	mine     []*Command // those that this node may run
	retried  bool       // some command is a retry, whose prepare may outlive it
	out      []byte
	respond  func() // s.done, bound once
}

// serveRun coordinates commands that another node has forwarded. They are never forwarded again: if two nodes disagree
// about the coordinator, the receiver runs the command, provided that it is a primary or was asked as a fallback.
func (c *Coordinator) serveRun(request *transport.Request, payload []byte, before time.Time, late bool) error {
	s, _ := c.runs.Get().(*servedRun)
	if s == nil {
		s = &servedRun{c: c}
		s.respond = s.done
	}
	s.request = request
	if err := s.decode(payload, before); err != nil {
		return err
	}
	if late && !s.retried {
		request.Respond(StatusLate)
		return nil
	}
	respond := s.respond
	callIfFinished(c.Execute(s.mine, respond), respond)
	return nil
}

// decode reads the commands, and refuses those that this node may not run.
func (s *servedRun) decode(payload []byte, before time.Time) error {
	c, table := s.c, s.c.Ring()
	for r := wire.NewReader(payload); r.Len() > 0; {
		command := s.commands.next()
		if s.request.Kind == KindRunWithIDs {
			readRunFlags(&r, command)
		}
		readCommand(&r, command)
		if r.Failed() {
			return ErrMalformed
		}
		if command.RequestID.IsSet() {
			command.Before = before
		}
		command.request = s.request
		s.retried = s.retried || command.isRetry()
		if !c.Incomplete() && (command.Mode&Fallback != 0 || slices.Contains(table.Primaries(command.Slot), c.Self)) {
			s.mine = append(s.mine, command)
		} else {
			command.Err = ErrNotReplica
		}
	}
	if s.commands.used == 0 {
		return ErrMalformed
	}
	return nil
}

// done responds with the commands' outcomes.
func (s *servedRun) done() {
	for _, command := range s.commands.all[:s.commands.used] {
		s.out = appendOutcome(s.out, command, s.c.remainders.add)
	}
	s.request.Respond(StatusOK, s.out)
	if s.retried || s.commands.used > keptOps {
		return
	}
	if len(s.out) > transport.MaxShort {
		s.out = nil // the transport has not copied it
	}
	s.request.Free()
	s.commands.recycle((*Command).reset)
	s.request, s.mine, s.out = nil, s.mine[:0], s.out[:0]
	s.c.runs.Put(s)
}

const (
	// keptArgs and keptReply bound the buffers of a pooled command.
	keptArgs  = 32
	keptReply = 1 << 10
	// A reply buffer with less than minReply bytes left is replaced by one of freshReply bytes.
	minReply   = 16
	freshReply = 256
)

// reset empties a forwarded command for reuse. The reply of one with a request id may yet be sent to replicas, so the
// next reply goes behind it.
func (c *Command) reset() {
	clear(c.Args)
	args, reply := c.Args[:0], c.Reply[:0]
	if c.RequestID.IsSet() {
		reply = c.Reply[len(c.Reply):]
	}
	if c.Err != nil || cap(reply) < minReply || cap(c.Reply) > keptReply {
		if c.Err == nil && !c.RequestID.IsSet() {
			mem.Free(c.Reply)
		}
		reply = make([]byte, 0, freshReply)
	}
	if cap(args) > keptArgs {
		args = nil
	}
	*c = Command{Args: args, Reply: reply}
}
