package eval

import (
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
)

// Scripts holds a node's scripts and functions.
type Scripts struct {
	*command.Handler
	scripts scripts
}

// New creates a Scripts and attaches it to h.
func New(h *command.Handler) *Scripts {
	s := &Scripts{Handler: h}
	s.scripts.init(h)
	s.ShareScripts(metadata.Standalone())
	h.ScriptCache = s
	return s
}

// Of returns the Scripts that New attached to h.
func Of(h *command.Handler) *Scripts { return h.ScriptCache.(*Scripts) }

// ShareScripts makes r the register that stores scripts and functions.
func (h *Scripts) ShareScripts(r *metadata.Register) {
	h.scripts.share(r)
	h.scripts.repeats.follow(r, h.Now)
}
