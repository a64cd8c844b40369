package eval

import (
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
)

// Scripts are the scripts and functions of a node.
type Scripts struct {
	*command.Handler
	scripts scripts
}

// New gives a handler its scripts.
func New(h *command.Handler) *Scripts {
	s := &Scripts{Handler: h}
	s.scripts.init(h)
	s.ShareScripts(metadata.Alone())
	h.ScriptCache = s
	return s
}

// Of returns what New has given to a handler.
func Of(h *command.Handler) *Scripts { return h.ScriptCache.(*Scripts) }

// ShareScripts has scripts and functions be those of a register from now on.
func (h *Scripts) ShareScripts(r *metadata.Register) {
	h.scripts.share(r)
	h.scripts.repeats.follow(r, h.Now)
}
