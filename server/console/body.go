package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

// The limits of request bodies. Each connection may hold a small body, and only one at a time a large one.
const (
	// longestLogin is all that is read from a client that has not logged in.
	longestLogin = 16 << 10
	// longestSmall is more than the pages send, except to write a value.
	longestSmall = 64 << 10
	// longestRequest lets the console set values of a few megabytes.
	longestRequest = 16 << 20
)

// admitBody bounds the body of a logged-in user's request. One that is large or of unknown length waits for its turn,
// which lasts until release is called. ok is false if the client has gone meanwhile.
func (c *Console) admitBody(w http.ResponseWriter, r *http.Request) (release func(), ok bool) {
	r.Body = http.MaxBytesReader(w, r.Body, longestRequest)
	if r.ContentLength >= 0 && r.ContentLength <= longestSmall {
		return func() {}, true
	}
	select {
	case c.large <- struct{}{}:
		return func() { <-c.large }, true
	case <-r.Context().Done():
		return nil, false
	}
}

// decode reads a bounded body of JSON. If it cannot, it answers the request and returns false.
func decode(w http.ResponseWriter, r *http.Request, into any) bool {
	err := json.NewDecoder(r.Body).Decode(into)
	if long, ok := errors.AsType[*http.MaxBytesError](err); ok {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the request is longer than %d KB", long.Limit>>10))
	} else if err != nil {
		fail(w, http.StatusBadRequest, "the request is not understood")
	}
	return err == nil
}
