package pubsub

import (
	"reflect"
	"testing"
)

// Decoding inverts encoding, and no input from a peer does harm.
func FuzzMessages(f *testing.F) {
	messages := []Message{
		{Channel, []byte("c"), []byte("payload"), true}, {Shard, []byte{}, []byte{}, false},
	}
	f.Add(appendMessage(appendMessage(nil, messages[0]), messages[1]))
	f.Add(appendUpdate(nil, update{
		1, 2, true, []filterChange{
			{Kind: Pattern, Pattern: "a*"}, {Kind: Channel, Hash: 7, Gone: true},
		},
	}))
	f.Add(appendQuery(nil, TopicQuery{Kind: Shard, Names: []string{"a", "", "b"}}))
	f.Add(appendQuery(nil, TopicQuery{Pattern: "a*"}))
	f.Add(appendTopics(nil, []TopicCount{{"a", 1}, {"", 1 << 40}}))
	f.Add(appendReceivers(nil, []int64{0, 1, 1 << 40}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := decodeMessages(b); err == nil {
			var again []byte
			for i := range m {
				again = append(again, appendMessage(nil, m[i])...)
			}
			same(t, m, again, decodeMessages)
		}
		if s, err := decodeSequence(b); err == nil {
			same(t, s, appendSequence(nil, s), decodeSequence)
		}
		if n, err := decodeUpdate(b); err == nil {
			same(t, n, appendUpdate(nil, n), decodeUpdate)
		}
		if q, err := decodeQuery(b); err == nil {
			same(t, q, appendQuery(nil, q), decodeQuery)
		}
		if topics, err := decodeTopics(b); err == nil {
			same(t, topics, appendTopics(nil, topics), decodeTopics)
		}
		if receivers, err := decodeReceivers(b); err == nil {
			same(t, receivers, appendReceivers(nil, receivers), decodeReceivers)
		}
	})
}

func same[T any](t *testing.T, want T, encoded []byte, decode func([]byte) (T, error)) {
	t.Helper()
	if got, err := decode(encoded); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v became %v: %v", want, got, err)
	}
}
