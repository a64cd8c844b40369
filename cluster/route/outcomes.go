package route

import (
	"sync"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dedup"
)

// outcomes take what another node answers of some commands, until the attempt is settled. They are used again, with the room of their replies.
type outcomes struct{ commands []*coordinator.Command }

const (
	// keptOutcomes and keptReply bound what is kept for the next answer: commands, and bytes for the reply of each.
	keptOutcomes = 256
	keptReply    = 1 << 10
)

var spareOutcomes = sync.Pool{New: func() any { return &outcomes{} }}

// take returns a command for each mark, with nothing else.
func (o *outcomes) take(marks []dedup.Mark) []*coordinator.Command {
	for len(o.commands) < len(marks) {
		o.commands = append(o.commands, &coordinator.Command{})
	}
	for i, mark := range marks {
		o.commands[i].Mark = mark
	}
	return o.commands[:len(marks)]
}

// clear ends the use of the first n commands.
func (o *outcomes) clear(n int) {
	if len(o.commands) > keptOutcomes {
		o.commands = nil
		return
	}
	for _, c := range o.commands[:n] {
		*c = coordinator.Command{Reply: c.Reply[:0]}
		if cap(c.Reply) > keptReply {
			c.Reply = nil
		}
	}
}
