package transaction

import (
	"errors"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
)

// Whatever a script's commands leave in its transaction counts against the script's memory: uncommitted changes, locked
// keys, unsent messages and events, and commands recorded for replay.

const (
	// ScriptMemory is the maximum that a script may hold, in bytes.
	ScriptMemory = 256 << 20
	// quickMemory is the total that it may allocate while holding locks. Beyond that it reruns optimistically.
	quickMemory = 8 << 20

	// Approximate overheads of a locked key, a copied command or argument, and an event.
	keyOverhead     = 256
	commandOverhead = 96
	argOverhead     = 24
	eventOverhead   = 64
)

// footprint counts bytes that a run has accumulated.
type footprint struct {
	names   int // key names
	written int // arguments of write commands, all of which a change may retain
	other   int
}

// sizeOfCopy estimates the memory of a copied command.
func sizeOfCopy(args [][]byte) int {
	return commandOverhead + len(args)*argOverhead + command.SizeOf(args)
}

var errReadTooLarge = errors.New("what a command of the script reads is too long, so nothing was changed")

// boundReplies limits the reply size of subsequent commands and of their replay. 0 restores the node's limit.
func (s *Txn) boundReplies(bytes int) {
	s.maxReply = bytes
	if s.record != nil {
		s.record.maxReply = bytes
	}
}

// RunPart runs one part of a composite command such as SORT. bytes accumulates the size of the replies, which that
// command retains.
func (s *Txn) RunPart(c *cluster.Command, bytes *int) {
	if s.maxReply == 0 || *bytes <= s.maxReply {
		s.run(c)
		*bytes += len(c.Reply)
		return
	}
	c.Err = errReadTooLarge
	if s.interruptible {
		c.Err = ErrSlowScript
	}
	s.Abort(c.Err)
}

// Held estimates the bytes that the transaction holds for commands called by scripts.
func (s *Txn) Held() int {
	acquired, names := s.Access.Acquired()
	keys := max(names, s.footprint.names) + max(acquired, len(s.known)+len(s.missed))*keyOverhead
	changes := max(s.footprint.written, s.Access.Written())
	return keys + changes + s.footprint.other + len(s.events)*eventOverhead + s.scripting.queries.bytes
}
