package pipeline

import (
	"sync"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/internal/throttle"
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

	replyCost [classes]atomic.Int64 // per command, in the latest segment
	windows   [classes]*throttle.Window
	unread    atomic.Int64       // reply bytes for which pipelines are in waitReader
	batching  atomic.Int32       // see manyPipelines
	eviction  singleflight.Group // see waitEviction
	pipelines sync.Pool          // of *pipeline
}

var _ frontend.Handler = (*Handler)(nil)

// New returns a handler. See command.New for the options that may be set later.
func New(o command.Options) *Handler {
	h := &Handler{Handler: command.New(o)}
	h.windows = newWindows(h.Handler)
	h.Scripts, h.Sessions = eval.New(h.Handler), connection.New(h.Handler)
	h.pipelines.New = func() any { return newPipeline(h) }
	return h
}

// Share stores users, scripts and functions in r. See command.Handler.Share.
func (h *Handler) Share(r *metadata.Register) {
	h.Handler.Share(r)
	h.ShareScripts(r)
}

// Closed releases the state of a closed session.
func (h *Handler) Closed(s *frontend.Session) {
	h.EndSession(s)
	if h.Replicas != nil {
		h.Replicas.Closed(s)
	}
}

// largeBatch is the size in bytes from which a batch runs on its own goroutine. Copying it to the store and to other
// nodes would stall the event loop's other clients.
const largeBatch = 1 << 20

// Serve implements frontend.Handler. It returns true if the batch is complete; otherwise done is called later.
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
