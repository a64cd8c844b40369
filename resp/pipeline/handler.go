package pipeline

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/connection"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Handler serves the connections of a node. Its methods may be called from any goroutine.
type Handler struct {
	*command.Handler
	*eval.Scripts
	*connection.Sessions

	budget    *budget      // of large batches
	unread    atomic.Int64 // bytes of replies that pipelines wait for clients to take
	pipelines sync.Pool    // of *pipeline
}

var _ frontend.Handler = (*Handler)(nil)

// New returns a handler of its parts, as command.New does.
func New(o command.Options) *Handler {
	h := &Handler{Handler: command.New(o), budget: newBudget(largeAtOnce)}
	h.Scripts, h.Sessions = eval.New(h.Handler), connection.New(h.Handler)
	h.pipelines.New = func() any { return newPipeline(h) }
	return h
}

// Share has users, scripts and functions be those of a register from now on: see command.Handler.Share.
func (h *Handler) Share(r *metadata.Register) {
	h.Handler.Share(r)
	h.ShareScripts(r)
}

// Closed is the end of a session.
func (h *Handler) Closed(s *frontend.Session) {
	h.EndSession(s)
	if h.Replicas != nil {
		h.Replicas.Closed(s)
	}
}

// largeBatch is from how many bytes on a batch is served on a goroutine of its own: they are copied, to the store and
// to other nodes, and the client's loop has others to serve meanwhile.
const largeBatch = 1 << 20

// largeAtOnce bounds the bytes of large batches that are run at once.
const largeAtOnce = 256 << 20

// Serve runs a batch of commands, as frontend.Handler says.
func (h *Handler) Serve(s *frontend.Session, batch [][][]byte, done func()) bool {
	p := h.pipelines.Get().(*pipeline)
	p.begin(s, batch, done)
	if bytes := s.QueryBytes(); bytes >= largeBatch {
		p.large = bytes
		p.resume()
		return false
	}
	next := p.run()
	if next == suspended {
		return false
	}
	p.release()
	return true
}
