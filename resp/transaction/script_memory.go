package transaction

import (
	"errors"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
)

// What the commands of a script leave in its step counts against the script's memory: the changes until their commit,
// the keys that are locked, messages and events until they go out, and the commands that are noted for a replay.

const (
	// ScriptMemory is what a script may hold.
	ScriptMemory = 256 << 20
	// quickMemory is what it may allocate in all while others wait for it. Beyond that it runs apart.
	quickMemory = 8 << 20

	// About what a key of a step, a copied command or argument, and an event take besides their texts.
	keyOverhead     = 256
	commandOverhead = 96
	argOverhead     = 24
	eventOverhead   = 64
)

// footprint counts bytes that a run has accumulated.
type footprint struct {
	names   int // of the keys
	written int // of the arguments of write commands: a change may keep all of them
	other   int
}

// sizeOfCopy is what a copy of a command takes.
func sizeOfCopy(args [][]byte) int {
	return commandOverhead + len(args)*argOverhead + command.SizeOf(args)
}

var errReadsMuch = errors.New("what a command of the script reads is too long, so nothing was changed")

// boundReplies sets the longest reply to the commands that follow, also for their replay. 0 is that of the node.
func (s *Txn) boundReplies(bytes int) {
	s.longestReply = bytes
	if s.record != nil {
		s.record.longestReply = bytes
	}
}

// RunPart runs a part of a command, as SORT has them. bytes adds up the replies, which that command holds.
func (s *Txn) RunPart(c *cluster.Command, bytes *int) {
	if s.longestReply == 0 || *bytes <= s.longestReply {
		s.run(c)
		*bytes += len(c.Reply)
		return
	}
	c.Err = errReadsMuch
	if s.mayLeave {
		c.Err = ErrSlowScript
	}
	s.Abort(c.Err)
}

// Held is about how many bytes the step holds for the commands that scripts have called.
func (s *Txn) Held() int {
	keys := s.footprint.names + (len(s.known)+len(s.missed))*keyOverhead
	changes := max(s.footprint.written, s.Access.Written())
	return keys + changes + s.footprint.other + len(s.events)*eventOverhead + s.scripting.answers.bytes
}
