package coordinator

import (
	"errors"
	"testing"

	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/internal/wire"
)

// Only digestSame confirms a key. Any answer is read whole, because that for another read may follow.
func FuzzValidationAnswer(f *testing.F) {
	for _, q := range []digestQuery{
		{}, {overdue: true}, {denied: true}, {own: denial, copies: true, unlocks: 7}, {own: []byte{0}, seen: true},
	} {
		f.Add(q.appendReply(nil), true)
		f.Add(q.appendReply(nil), false)
	}
	f.Fuzz(func(t *testing.T, answer []byte, copies bool) {
		if !wellFormed(KindValidate, answer, 1) {
			return
		}
		var k validatedKey
		r := wire.NewReader(answer)
		err := k.readAnswer(&r, copies)
		if (err == nil) != (answer[0] == digestSame) || !r.Done() {
			t.Errorf("%x: %v, with %d bytes left", answer, err, r.Len())
		}
		if k.version != record.Digest(k.object) || (k.object != nil && !(copies && errors.Is(err, ErrConflict))) {
			t.Errorf("%x: %v, with version %x of %v", answer, err, k.version, k.object)
		}
	})
}
