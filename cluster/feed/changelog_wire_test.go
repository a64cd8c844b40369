package feed

import (
	"testing"

	"github.com/kindredkv/kindred/engine/changelog"
)

// responseHead is the size of the three numbers that begin a response.
const responseHead = 3 * 8

func FuzzLogResponse(f *testing.F) {
	record := changelog.Record{Kind: changelog.Message, Changes: []changelog.Change{{Effect: []byte("x")}}}
	good := encodeLogResponse(1, 2, 3, [][]byte{record.Encode(), record.Encode()})
	if a, err := decodeLogResponse(good); err != nil || a.next != 1 || a.end != 2 ||
		a.barrier != 3 || len(a.records) != 2 {
		f.Fatalf("%+v, %v", a, err)
	}
	f.Add(good)
	f.Add(good[:len(good)-1])
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := decodeLogResponse(b); err == nil && len(b) < responseHead {
			t.Fatalf("%q is an answer", b)
		}
	})
}
