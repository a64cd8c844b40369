package keyspace

import (
	"reflect"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine"
)

func FuzzDecodeFlushRequest(f *testing.F) {
	slots := &engine.SlotSet{5}
	for _, q := range []flushRequest{
		{slots, -1, 0, 0, false}, {slots, 255, 0, 0, false}, {slots, 0, 1 << 50, time.Second, false},
		{slots, -1, 0, time.Second, true},
	} {
		if got, err := decodeFlushRequest(q.encode()); err != nil || !reflect.DeepEqual(got, q) {
			f.Errorf("%+v is decoded as %+v, %v", q, got, err)
		}
		f.Add(q.encode())
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		q, err := decodeFlushRequest(payload)
		if err != nil {
			return
		}
		again, err := decodeFlushRequest(q.encode())
		if err != nil || !reflect.DeepEqual(again, q) || q.from >= peers.EndOfKeys {
			t.Errorf("%+v is decoded again as %+v, %v", q, again, err)
		}
	})
}
