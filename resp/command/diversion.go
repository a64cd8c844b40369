package command

import (
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Diversion sends the clients of a node that cannot serve to other nodes.
type Diversion struct {
	// Nodes are the ids of those that can probably serve, with the master for Sentinel clients first.
	Nodes []string
	// Refusal returns the reply to a command that is not to run here, or "". It is nil while the outage may be brief.
	Refusal func(s *frontend.Session, spec *Spec, args [][]byte, quorum ring.Quorum) string
}

// Divert sets the Diversion. It is nil while this node serves, or no other can.
func (h *Handler) Divert(d *Diversion) { h.diversion.Store(d) }

// Diversion returns what Divert has set.
func (h *Handler) Diversion() *Diversion { return h.diversion.Load() }
