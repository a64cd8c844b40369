package route

import (
	"sync"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/internal/mem"
)

// outcomes holds a decoded response until its attempt is settled. It is pooled, along with its reply buffers.
type outcomes struct{ commands []*coordinator.Command }

const (
	// keptOutcomes and keptReply bound what is pooled: the number of commands, and the reply capacity of each.
	keptOutcomes = 256
	keptReply    = 1 << 10
)

var outcomesPool = sync.Pool{New: func() any { return &outcomes{} }}

// take returns one empty command for each request id.
func (o *outcomes) take(reqIDs []dedup.RequestID) []*coordinator.Command {
	for len(o.commands) < len(reqIDs) {
		o.commands = append(o.commands, &coordinator.Command{})
	}
	for i, reqID := range reqIDs {
		o.commands[i].RequestID = reqID
	}
	return o.commands[:len(reqIDs)]
}

// clear resets the first n commands.
func (o *outcomes) clear(n int) {
	if len(o.commands) > keptOutcomes {
		o.commands = nil
		return
	}
	for _, c := range o.commands[:n] {
		*c = coordinator.Command{Reply: c.Reply[:0]}
		if cap(c.Reply) > keptReply {
			mem.Free(c.Reply)
			c.Reply = nil
		}
	}
}
