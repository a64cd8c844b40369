package transport

import (
	"bytes"
	"testing"
)

func TestFreedRequestsStartAfresh(t *testing.T) {
	kept := newRequest([]byte("kept"))
	for i, size := range []int{0, 1, 4, 3, 4, 1025, 2048, MaxShort, MaxPooled} {
		payload := bytes.Repeat([]byte{byte(i)}, size)
		r := newRequest(payload)
		if r.responded || !bytes.Equal(r.Payload, payload) || cap(r.Payload) != size {
			t.Errorf("a request of %d bytes has %d, and responded is %t", size, cap(r.Payload), r.responded)
		}
		r.responded = true
		r.Free()
	}
	if string(kept.Payload) != "kept" {
		t.Errorf("a request that was not freed became %q", kept.Payload)
	}
}
