package feed

import (
	"testing"

	"github.com/kindredkv/kindred/engine/changelog"
)

// answerHead is the size of the three numbers that begin an answer.
const answerHead = 3 * 8

func FuzzAnswer(f *testing.F) {
	record := changelog.Record{Kind: changelog.Message, Changes: []changelog.Change{{Effect: []byte("x")}}}
	good := encodeAnswer(1, 2, 3, [][]byte{record.Encode(), record.Encode()})
	if a, err := decodeAnswer(good); err != nil || a.next != 1 || a.end != 2 || a.barrier != 3 || len(a.records) != 2 {
		f.Fatalf("%+v, %v", a, err)
	}
	f.Add(good)
	f.Add(good[:len(good)-1])
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := decodeAnswer(b); err == nil && len(b) < answerHead {
			t.Fatalf("%q is an answer", b)
		}
	})
}
