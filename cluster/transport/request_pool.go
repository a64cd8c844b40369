package transport

import (
	"math/bits"
	"sync"
)

// MaxPooled bounds the payloads that Free reuses, in bytes.
const MaxPooled = readBuffer

// requestPools holds freed requests. Those at index i have a buffer of 1<<i bytes, which covers every frame.
var requestPools [17]sync.Pool

// newRequest returns a request with a copy of the payload of one frame.
func newRequest(payload []byte) *Request {
	if len(payload) == 0 {
		return &Request{}
	}
	class := bits.Len(uint(len(payload) - 1))
	r, _ := requestPools[class].Get().(*Request)
	if r == nil {
		r = &Request{buffer: make([]byte, 1<<class)}
	}
	n := copy(r.buffer, payload)
	r.Payload = r.buffer[:n:n]
	return r
}

// Free lets the transport reuse an answered request. Neither it nor any part of its payload may be used afterwards.
// Calling Free is optional.
func (r *Request) Free() {
	if r.buffer != nil {
		*r = Request{buffer: r.buffer}
		requestPools[bits.Len(uint(len(r.buffer)-1))].Put(r)
	}
}
