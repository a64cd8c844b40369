package connection

import (
	"strconv"
	"sync"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A client may redirect its invalidations to a client of another node. Its own node tracks the keys, and relays the
// invalidations. When they cannot be delivered the redirection is broken, and the tracking client learns of that.

// relayed is the name of the request that carries an invalidation: relayed id [key ...] → 1, or 0 for no such client.
// Without keys the client is to forget everything.
const relayed = "invalidate"

// maxRelayed bounds the bytes that wait for one node.
const maxRelayed = 32 << 20

// relays are the invalidations on their way to other nodes. A node has an entry while a goroutine sends to it.
type relays struct {
	mu     sync.Mutex // guards queues and what is in them
	queues map[string]*relayQueue
}

// relayQueue is what the next request to a node carries.
type relayQueue struct {
	request resp.Writer
	pushes  pushes // one for each command of request
}

// findClient returns the id of the other node that has a client, empty when none does.
func findClient(r *command.Request, id uint64) (node string) {
	question := [][]byte{[]byte("client"), []byte("list"), []byte("id"), strconv.AppendUint(nil, id, 10)}
	for _, answer := range askOthers(r, question) {
		if line, _, _ := command.BulkOf(answer.Reply); len(line) > 0 {
			return answer.Node
		}
	}
	return ""
}

// relay queues an invalidation for the node of its receiver. It reports false when too many wait.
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

// take empties the queue of a node. When it is empty already, the caller's goroutine has to end.
func (rs *relays) take(node string) (q relayQueue, ok bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	q, *rs.queues[node] = *rs.queues[node], relayQueue{}
	if len(q.pushes) == 0 {
		delete(rs.queues, node)
	}
	return q, len(q.pushes) > 0
}

// drainRelay sends to a node, one request at a time, until nothing waits for it.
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

// relayFailed follows an invalidation that a receiver may have missed although it is still connected. RESP2 has no
// message for that, so the tracking client is disconnected, which makes it drop its cache.
func (h *Sessions) relayFailed(p push) {
	if h.brokenRedirect(p.to, p.redirect) && p.to.To.(*frontend.Session).Version() == 2 {
		h.Clients.Kill(frontend.Filter{IDs: []uint64{p.to.ID}}, nil)
	}
}

// deliverRelayed gives a client of this node an invalidation from another node.
func deliverRelayed(r *command.Request) {
	id, _ := command.ParseInt(r.Args[1])
	s := r.Handler.Clients.Client(uint64(id))
	if s == nil {
		r.Reply.Int(0)
		return
	}
	message := &forgetting{}
	if len(r.Args) > 2 {
		message.keys = command.Texts(r.Args[2:])
	}
	message.redirectTo(s)
	r.Reply.Int(1)
}
