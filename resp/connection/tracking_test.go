package connection

import "testing"

// A removed key has no digest, so the author of one removal must not be attributed to the next.
func TestAuthorOfAForgottenKey(t *testing.T) {
	a := newAuthors()
	known := func(uint64) bool { return true }
	for _, digest := range []uint64{0, 5} {
		if id := a.of("k", digest, a.tag(7), known); id != 7 {
			t.Errorf("digest %d: client %d has changed the key", digest, id)
		}
	}
	if id := a.of("k", 0, 0, known); id != 0 {
		t.Errorf("client %d is taken for the one that has had the key forgotten", id)
	}
	if id := a.of("k", 5, 0, known); id != 7 {
		t.Errorf("client %d is taken for that of a change that was reported again", id)
	}
}
