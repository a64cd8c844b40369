package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

// Limits on request bodies. Every connection may hold a small body, but only one at a time a large one.
const (
	// maxLoginBody is the most that is read from a client that has not logged in.
	maxLoginBody = 16 << 10
	// maxSmallBody is more than the pages send, except to write a value.
	maxSmallBody = 64 << 10
	// maxRequestBody lets the console set values of a few megabytes.
	maxRequestBody = 16 << 20
)

// admitBody limits the body of a logged-in user's request. A body that is large or of unknown length waits for a
// semaphore, which is held until release is called. ok is false if the client disconnects first.
func (c *Console) admitBody(w http.ResponseWriter, r *http.Request) (release func(), ok bool) {
	r.Body = http.MaxBytesReader(w, r.Body, maxRequestBody)
	if r.ContentLength >= 0 && r.ContentLength <= maxSmallBody {
		return func() {}, true
	}
	select {
	case c.large <- struct{}{}:
		return func() { <-c.large }, true
	case <-r.Context().Done():
		return nil, false
	}
}

// decode reads a size-limited JSON body. On failure it sends an error response and returns false.
func decode(w http.ResponseWriter, r *http.Request, into any) bool {
	err := json.NewDecoder(r.Body).Decode(into)
	if long, ok := errors.AsType[*http.MaxBytesError](err); ok {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the request is longer than %d KB", long.Limit>>10))
	} else if err != nil {
		fail(w, http.StatusBadRequest, "the request is not understood")
	}
	return err == nil
}
