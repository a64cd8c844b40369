package connection

import (
	"strconv"
	"sync"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A client may redirect its invalidations to a client of another node. Its own node tracks the keys and relays the
// invalidations. If they cannot be delivered, the redirection is broken and the tracking client is notified.

// relayed names the request that carries an invalidation: invalidate id [key ...] → 1, or 0 if there is no such client.
// Without keys it invalidates the client's whole cache.
const relayed = "invalidate"

// maxRelayed limits the bytes queued for one node.
const maxRelayed = 32 << 20

// relays holds the invalidations queued for other nodes. A node has an entry while a goroutine is sending to it.
type relays struct {
	mu     sync.Mutex // guards queues and their contents
	queues map[string]*relayQueue
}

// relayQueue accumulates the next request to a node.
type relayQueue struct {
	request resp.Writer
	pushes  pushes // one per command in request
}

// findClient returns the id of the peer that a client is connected to, or "" if there is none.
func findClient(r *command.Request, id uint64) (node string) {
	request := [][]byte{[]byte("client"), []byte("list"), []byte("id"), strconv.AppendUint(nil, id, 10)}
	for response := range askPeers(r, request, cluster.Question{}) {
		if line, _, _ := command.BulkOf(response.Reply); len(line) > 0 {
			return response.Node
		}
	}
	return ""
}

// relay queues an invalidation for its receiver's node. It returns false if the queue is full.
func (h *Sessions) relay(p push) bool {
	rs := &h.Caches.relays
	rs.mu.Lock()
	defer rs.mu.Unlock()
	q := rs.queues[p.node]
	if q == nil {
		if rs.queues == nil {
			rs.queues = map[string]*relayQueue{}
		}
		q = &relayQueue{}
		rs.queues[p.node] = q
		go h.drainRelay(p.node)
	}
	if len(q.request.Buf) > maxRelayed {
		return false
	}
	q.pushes = append(q.pushes, p)
	q.request.Array(2 + len(p.message.keys))
	q.request.BulkString(relayed)
	q.request.BulkString(strconv.FormatUint(p.redirect, 10))
	for _, key := range p.message.keys {
		q.request.BulkString(key)
	}
	return true
}

// take returns and resets a node's queue. If the queue is empty it is removed, and the calling goroutine must exit.
func (rs *relays) take(node string) (q relayQueue, ok bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	q, *rs.queues[node] = *rs.queues[node], relayQueue{}
	if len(q.pushes) == 0 {
		delete(rs.queues, node)
	}
	return q, len(q.pushes) > 0
}

// drainRelay sends a node's queue, one request at a time, until it is empty.
func (h *Sessions) drainRelay(node string) {
	for {
		q, ok := h.Caches.relays.take(node)
		if !ok {
			return
		}
		replies, err := h.Cluster.AskNode(node, q.request.Buf)
		for _, p := range q.pushes {
			var delivered int
			delivered, replies, _ = command.Header(replies)
			if err != nil {
				h.relayFailed(p)
			} else if delivered == 0 {
				h.brokenRedirect(p.to, p.redirect)
			}
		}
	}
}

// relayFailed handles an invalidation that a still connected receiver may have missed. RESP2 has no message for that,
// so a RESP2 tracking client is disconnected, which makes it drop its cache.
func (h *Sessions) relayFailed(p push) {
	if h.brokenRedirect(p.to, p.redirect) && p.to.To.(*frontend.Session).Version() == 2 {
		h.Clients.Kill(frontend.Filter{IDs: []uint64{p.to.ID}}, nil)
	}
}

// deliverRelayed delivers an invalidation from a peer to a local client.
func deliverRelayed(r *command.Request) {
	id, _ := wire.ParseInt(r.Args[1])
	s := r.Handler.Clients.Client(uint64(id))
	if s == nil {
		r.Reply.Int(0)
		return
	}
	message := &invalidation{}
	if len(r.Args) > 2 {
		message.keys = command.Texts(r.Args[2:])
	}
	message.redirectTo(s)
	r.Reply.Int(1)
}
