package data

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// What a blocking pop has taken for a client that has disconnected is put back. Both steps use internal variants of
// ordinary commands. The pop also returns the key's deadline, which is lost with its last element. The push restores
// that deadline, and is not refused for lack of memory or disk space, because it adds only what the pop has freed.
// Clients therefore cannot call it.

// WithUndo adds those variants to specs, which must already have their keyspace notification rules.
func WithUndo(specs []command.Spec) []command.Spec {
	for _, s := range specs {
		name := []byte(s.Name)
		switch s.Name {
		case "lmpop", "zmpop":
			s.Run = returningDeadline(s.Run)
			s.Fallback = func(args [][]byte) [][]byte { return append([][]byte{name}, args[1:]...) }
			s.Summary = "Used internally by blocking pops: pops elements, and also returns the key's deadline."
		case "lpush", "rpush", "zadd":
			s.Run, s.Arity, s.Flags = restoringDeadline(s.Run), s.Arity-1, command.WriteFlag
			s.Mode, s.ModeOf, s.Element, s.NodesOnly = changes, nil, 0, true
			s.Fallback = func(args [][]byte) [][]byte { return append([][]byte{name}, args[1:len(args)-1]...) }
			s.Summary = "Used internally by blocking pops: puts back elements, and the key's deadline."
		default:
			continue
		}
		s.Usage = ""
		specs = append(specs, internal(s))
	}
	return specs
}

// returningDeadline makes LMPOP or ZMPOP reply with the deadline after the key and the elements, if there is one.
func returningDeadline(pop func(*command.Call)) func(*command.Call) {
	return func(c *command.Call) {
		deadline, start := object.NoDeadline, len(c.Reply.Buf)
		for key := range c.Command.Keys {
			if o := c.Access.Object(key); o != nil {
				deadline = o.Deadline()
				break
			}
		}
		pop(c)
		if deadline != object.NoDeadline && bytes.HasPrefix(c.Reply.Buf[start:], []byte("*2")) {
			copy(c.Reply.Buf[start:], "*3")
			c.Reply.Int(deadline)
		}
	}
}

// cutDeadline splits the reply of such a pop. The key and the elements stay encoded.
func cutDeadline(reply []byte) (key, elements []byte, deadline int64) {
	_, rest, _ := command.Header(reply)
	key, rest, _ = command.FirstReply(rest)
	elements, rest, _ = command.FirstReply(rest)
	deadline, _ = wire.ParseInt(bytes.Trim(rest, ":\r\n"))
	return key, elements, deadline
}

// restoringDeadline gives a push a deadline as its last argument, which applies only if the key does not exist.
func restoringDeadline(push func(*command.Call)) func(*command.Call) {
	return func(c *command.Call) {
		key, args := c.Key(1), c.Args
		deadline, ok := c.Int(len(args) - 1)
		if !ok {
			return
		}
		restores := deadline != object.NoDeadline && c.Access.Object(key) == nil
		if restores && deadline <= c.Access.ExpiryTime() {
			c.Reply.Int(0) // the elements would have expired
			return
		}
		c.Args = args[:len(args)-1]
		push(c)
		c.Args = args
		if restores && c.Access.Object(key) != nil {
			c.Access.Edit(key).SetDeadline(deadline)
		}
	}
}

// unpop returns the command that rolls back an attempt of a blocking pop. Members that have been added to a sorted set
// again keep their new scores.
func unpop(attempt [][]byte, reply []byte) [][]byte {
	key, elements, deadline := cutDeadline(reply)
	name, _, _ := command.BulkOf(key)
	popped := elementsOf(elements)
	slices.Reverse(popped) // this also puts each score before its member
	undo := [][]byte{[]byte("kindred.zadd"), name, []byte("nx")}
	if q, failure := parseMultiPop(attempt[1:], listSides); failure == "" && q.last {
		undo = [][]byte{[]byte("kindred.rpush"), name}
	} else if failure == "" {
		undo = [][]byte{[]byte("kindred.lpush"), name}
	}
	return append(append(undo, popped...), strconv.AppendInt(nil, deadline, 10))
}

// elementsOf are the strings and numbers in a reply, in order.
func elementsOf(reply []byte) (out [][]byte) {
	for len(reply) > 0 {
		n, rest, ok := command.Header(reply)
		switch {
		case !ok:
			return out
		case reply[0] == '$' && n >= 0 && n+2 <= len(rest):
			out = append(out, rest[:n])
			rest = rest[n+2:]
		case reply[0] == ',' || reply[0] == ':':
			line, _, _ := bytes.Cut(reply[1:], []byte("\r\n"))
			out = append(out, line)
		}
		reply = rest
	}
	return out
}
