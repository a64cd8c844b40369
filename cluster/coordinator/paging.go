package coordinator

import (
	"encoding/binary"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/wire"
)

// The remainder of a long reply stays on the coordinator, and the forwarding node fetches it page by page as its client
// reads. So neither node holds more than a page, and other messages are not delayed for long. While the client does not
// read, the forwarding node sends keep-alives.

const (
	// remainderTTL is how long a remainder is kept after the last request for it.
	remainderTTL = time.Minute
	// remainderKeepAlive is the interval of keep-alives.
	remainderKeepAlive = remainderTTL / 4
	// pageTimeout is how long a page may take: other pages may have to be produced first.
	pageTimeout = 30 * time.Second
)

// Operations of a KindPage request. The byte follows the remainder's id.
const (
	pageNext  = 0 // fetch a page; the reply is 0 and the page, or 1 at the end
	pageTouch = 1 // keep the remainder alive
	pageDrop  = 2 // discard it
)

// remainders holds the reply remainders that other nodes are fetching.
type remainders struct {
	mu   sync.Mutex // guards what follows
	byID map[uint64]*keptRemainder
}

// keptRemainder is an entry of remainders.
type keptRemainder struct {
	of    *remainders
	id    uint64
	timer *time.Timer

	mu        sync.Mutex // held while a page is produced
	remainder Remainder
	left      []byte // the unsent part of the last chunk
}

// add registers a remainder and returns its id. That is random, because peers may hold ids of an earlier process.
func (k *remainders) add(rest Remainder) uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byID == nil {
		k.byID = map[uint64]*keptRemainder{}
	}
	r := &keptRemainder{of: k, id: rand.Uint64(), remainder: rest}
	r.timer = time.AfterFunc(remainderTTL, r.drop)
	k.byID[r.id] = r
	return r.id
}

// find returns a remainder and restarts its TTL. It returns nil if the remainder is gone.
func (k *remainders) find(id uint64) *keptRemainder {
	k.mu.Lock()
	defer k.mu.Unlock()
	r := k.byID[id]
	if r != nil {
		r.timer.Reset(remainderTTL)
	}
	return r
}

func (r *keptRemainder) drop() {
	r.of.mu.Lock()
	delete(r.of.byID, r.id)
	r.timer.Stop()
	r.of.mu.Unlock()
	r.remainder.Close()
}

// next is the next page, and whether it is the last.
func (r *keptRemainder) next() (page []byte, last bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.left) == 0 {
		r.left, err = r.remainder.Next()
		if err == io.EOF {
			return nil, true, nil
		} else if err != nil {
			return nil, false, err
		}
	}
	n := min(len(r.left), PageBytes+PageBytes/2)
	page, r.left = r.left[:n], r.left[n:]
	return page, false, nil
}

// servePage handles KindPage. Pages are produced on another goroutine, because that can be slow.
func (c *Coordinator) servePage(request *transport.Request) error {
	in := wire.NewReader(request.Payload)
	id, what := in.Uint64(), in.Byte()
	if !in.Done() {
		return ErrMalformed
	}
	r := c.remainders.find(id)
	if r == nil {
		request.Respond(StatusRefused)
		return nil
	}
	switch what {
	case pageNext:
		go r.serve(request)
	case pageTouch:
		request.Respond(StatusOK)
	case pageDrop:
		r.drop()
		request.Respond(StatusOK)
	default:
		return ErrMalformed
	}
	return nil
}

func (r *keptRemainder) serve(request *transport.Request) {
	page, last, err := r.next()
	if last || err != nil {
		r.drop()
	}
	switch {
	case err != nil:
		request.Respond(StatusRefused)
	case last:
		request.Respond(StatusOK, []byte{1})
	default:
		request.Respond(StatusOK, []byte{0}, page)
	}
}

// Caller sends requests that do not depend on a ring version.
type Caller interface {
	// Call sends a request and calls done once, from any goroutine, with the reply or an error.
	Call(id string, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
}

// remoteRemainder is a Remainder that another node holds.
type remoteRemainder struct {
	peers Caller
	peer  string
	id    uint64
	touch *time.Timer
	over  atomic.Bool
}

func newRemoteRemainder(peers Caller, peer string, id uint64) *remoteRemainder {
	r := &remoteRemainder{peers: peers, peer: peer, id: id}
	r.touch = time.AfterFunc(remainderKeepAlive, r.touched)
	return r
}

func (r *remoteRemainder) call(what byte, done func(transport.Reply)) {
	payload := append(binary.BigEndian.AppendUint64(nil, r.id), what)
	r.peers.Call(r.peer, KindPage, payload, pageTimeout, done)
}

func (r *remoteRemainder) touched() {
	r.call(pageTouch, func(reply transport.Reply) {
		if !r.over.Load() && (reply.Err != nil || reply.Status == StatusOK) {
			r.touch.Reset(remainderKeepAlive)
		}
	})
}

// Next fetches a page.
func (r *remoteRemainder) Next() ([]byte, error) {
	if r.over.Load() {
		return nil, io.EOF
	}
	replies := make(chan transport.Reply, 1)
	r.call(pageNext, func(reply transport.Reply) { replies <- reply })
	reply := <-replies
	switch {
	case reply.Err != nil:
		return nil, reply.Err
	case reply.Status != StatusOK || len(reply.Payload) == 0:
		r.end()
		return nil, errTruncated
	case reply.Payload[0] == 1:
		r.end()
		return nil, io.EOF
	}
	return reply.Payload[1:], nil
}

// Close lets the other node drop what is left.
func (r *remoteRemainder) Close() {
	if !r.over.Load() {
		r.end()
		r.call(pageDrop, func(transport.Reply) {})
	}
}

func (r *remoteRemainder) end() {
	r.over.Store(true)
	r.touch.Stop()
}
