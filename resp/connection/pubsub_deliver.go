package connection

import (
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// messageNames holds the first element of a message for each kind of subscription.
var messageNames = [...]string{
	pubsub.Channel: "message", pubsub.Pattern: "pmessage", pubsub.Shard: "smessage",
}

// Deliver pushes a message to the subscribers of a topic. It is encoded once per protocol version.
func (h *Sessions) Deliver(to *pubsub.Topic, m pubsub.Message) {
	var encoded [2][]byte // RESP2 and RESP3
	for _, c := range to.Subscribers {
		s, isClient := c.To.(*frontend.Session)
		if !isClient || (m.Foreign && s.Persona == frontend.Cluster) {
			continue
		}
		version := s.Version()
		b := encoded[version-2]
		if b == nil {
			b = encodeMessage(to, m, version)
			encoded[version-2] = b
		}
		s.Push(b)
	}
}

// PushHere sends each local subscriber of a channel its own payload, unless that is empty. If patterns is true,
// subscribers of matching patterns are included.
func (h *Sessions) PushHere(channel string, patterns bool, payload func(*frontend.Session) string) {
	h.Cluster.Channels().EachWanted([]byte(channel), func(to *pubsub.Topic) {
		if to.Kind == pubsub.Pattern && !patterns {
			return
		}
		for _, c := range to.Subscribers {
			s, isClient := c.To.(*frontend.Session)
			if !isClient {
				continue
			}
			if m := (pubsub.Message{Channel: []byte(channel), Payload: []byte(payload(s))}); len(m.Payload) > 0 {
				s.Push(encodeMessage(to, m, s.Version()))
			}
		}
	})
}

// messageOverhead is an upper bound on a message's encoded size excluding its channel, pattern and payload.
const messageOverhead = 80

func encodeMessage(to *pubsub.Topic, m pubsub.Message, version uint8) []byte {
	w := resp.Writer{Buf: make([]byte, 0, messageOverhead+len(to.Name)+len(m.Channel)+len(m.Payload)), Proto: version}
	if to.Kind == pubsub.Pattern {
		w.Push(4)
	} else {
		w.Push(3)
	}
	w.BulkString(messageNames[to.Kind])
	if to.Kind == pubsub.Pattern {
		w.BulkString(to.Name)
	}
	w.Bulk(m.Channel)
	w.Bulk(m.Payload)
	return w.Buf
}
