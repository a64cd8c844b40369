package pubsub

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/cluster/transport"
)

// The kinds of requests between services. They are part of the peer protocol.
const (
	// KindFollow asks what has changed in what clients of a node want.
	KindFollow uint8 = 80
	// KindPublish brings messages. The reply is for each how many clients have got it.
	KindPublish uint8 = 81
	// KindTopics asks what clients of a node are subscribed to.
	KindTopics uint8 = 82
)

// Handles reports whether requests of a kind are for Serve.
func Handles(kind uint8) bool { return kind >= KindFollow && kind <= KindTopics }

const (
	statusOK uint8 = iota
	statusRefused
)

var (
	// ErrMalformed says that a peer's message cannot be decoded.
	ErrMalformed = errors.New("malformed message about channels")

	errRefused = errors.New("refused")
)

// Serve answers a request of another node. It does not wait.
func (s *Service) Serve(from ring.NodeID, r *transport.Request) {
	reply := func(payload []byte) { r.Respond(statusOK, payload) }
	if err := s.serve(from, r.Kind, r.Payload, reply); err != nil {
		s.o.Logger.Warn("a peer's request was refused", "peer", string(from), "kind", r.Kind, "error", err)
		r.Respond(statusRefused)
	}
}

// serve calls reply once, perhaps later, or returns an error.
func (s *Service) serve(from ring.NodeID, kind uint8, payload []byte, reply func([]byte)) error {
	switch kind {
	case KindFollow:
		run, knows, err := decodeFollow(payload)
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.followers.follow(from, run, knows, reply)
		s.unlock()
	case KindPublish:
		messages, err := decodeMessages(payload)
		if err != nil {
			return err
		}
		reply(appendReceivers(nil, s.deliverAll(messages)))
	case KindTopics:
		q, err := decodeQuestion(payload)
		if err != nil {
			return err
		}
		reply(appendTopics(nil, s.topics(q)))
	default:
		return ErrMalformed
	}
	return nil
}

func takeNumber(b []byte) (n uint64, rest []byte, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 {
		return 0, nil, ErrMalformed
	}
	return n, b[size:], nil
}

// Texts go with their length.
func appendText[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func takeText(b []byte) (text, rest []byte, err error) {
	n, rest, err := takeNumber(b)
	if err != nil || n > uint64(len(rest)) {
		return nil, nil, ErrMalformed
	}
	return rest[:n:n], rest[n:], nil
}

// foreignBit in the kind of a message is Message.Foreign.
const foreignBit = 0x80

// A message is its kind, its channel and its payload.
func appendMessage(b []byte, m Message) []byte {
	if b == nil {
		b = make([]byte, 0, 1+2*binary.MaxVarintLen32+len(m.Channel)+len(m.Payload))
	}
	kind := byte(m.Kind)
	if m.Foreign {
		kind |= foreignBit
	}
	return appendText(appendText(append(b, kind), m.Channel), m.Payload)
}

func decodeMessages(b []byte) (messages []Message, err error) {
	for len(b) > 0 {
		m := Message{Kind: subscription.Kind(b[0] &^ foreignBit), Foreign: b[0]&foreignBit != 0}
		if m.Kind != subscription.Channel && m.Kind != subscription.Shard {
			return nil, ErrMalformed
		}
		if m.Channel, b, err = takeText(b[1:]); err != nil {
			return nil, err
		}
		if m.Payload, b, err = takeText(b); err != nil {
			return nil, err
		}
		messages = append(messages, m)
	}
	return messages, nil
}

// The receivers of messages are a list of numbers.
func appendReceivers(b []byte, receivers []int64) []byte {
	for _, n := range receivers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func decodeReceivers(b []byte) (receivers []int64, err error) {
	for len(b) > 0 {
		var n uint64
		if n, b, err = takeNumber(b); err != nil {
			return nil, err
		}
		receivers = append(receivers, int64(n))
	}
	return receivers, nil
}

// farewell is what a node knows that does not follow any more.
const farewell = math.MaxUint64

// A follower says which process it has followed, and up to which change it knows.
func appendFollow(b []byte, run, knows uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, run), knows)
}

func decodeFollow(b []byte) (run, knows uint64, err error) {
	if len(b) != 16 {
		return 0, 0, ErrMalformed
	}
	return binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:]), nil
}

// news is what a follower is told.
type news struct {
	run, last uint64 // the process, and the number of the latest change
	whole     bool   // the changes are all that there is, not what has changed
	changes   []subscription.Change
}

const (
	goneBit  = 0x80
	newsHead = 8 + 8 + 1
)

// News are the process, the number of the latest change, whether they are whole, and changes: a kind with a bit for what is gone, and a hash or a pattern.
func appendNews(b []byte, n news) []byte {
	b = appendFollow(b, n.run, n.last)
	b = append(b, 0)
	if n.whole {
		b[len(b)-1] = 1
	}
	for _, c := range n.changes {
		b = appendChange(b, c)
	}
	return b
}

func appendChange(b []byte, c subscription.Change) []byte {
	kind := byte(c.Kind)
	if c.Gone {
		kind |= goneBit
	}
	b = append(b, kind)
	if c.Kind == subscription.Pattern {
		return appendText(b, c.Pattern)
	}
	return binary.LittleEndian.AppendUint64(b, c.Hash)
}

func decodeNews(b []byte) (n news, err error) {
	if len(b) < newsHead || b[newsHead-1] > 1 {
		return n, ErrMalformed
	}
	n.run, n.last, _ = decodeFollow(b[:newsHead-1])
	n.whole, b = b[newsHead-1] == 1, b[newsHead:]
	for len(b) > 0 {
		c := subscription.Change{Gone: b[0]&goneBit != 0, Kind: subscription.Kind(b[0] &^ goneBit)}
		b = b[1:]
		switch {
		case c.Kind == subscription.Pattern:
			var text []byte
			if text, b, err = takeText(b); err != nil {
				return n, err
			}
			c.Pattern = string(text)
		case c.Kind > subscription.Shard || len(b) < 8:
			return n, ErrMalformed
		default:
			c.Hash, b = binary.LittleEndian.Uint64(b), b[8:]
		}
		n.changes = append(n.changes, c)
	}
	return n, nil
}

// A question is a kind of topic, whether their names or their numbers of subscribers are wanted, and texts: a pattern, or names.
func appendQuestion(b []byte, q Question) []byte {
	b = append(b, byte(q.Kind), 0)
	if q.Names != nil {
		b[len(b)-1] = 1
		for _, name := range q.Names {
			b = appendText(b, name)
		}
		return b
	}
	return appendText(b, q.Pattern)
}

func decodeQuestion(b []byte) (q Question, err error) {
	if len(b) < 2 || b[0] > byte(subscription.Shard) || b[1] > 1 {
		return q, ErrMalformed
	}
	q.Kind = subscription.Kind(b[0])
	if b[1] == 1 {
		q.Names = []string{}
	}
	for b = b[2:]; len(b) > 0; {
		var text []byte
		if text, b, err = takeText(b); err != nil {
			return q, err
		}
		if q.Names == nil {
			q.Pattern = string(text)
			break
		}
		q.Names = append(q.Names, string(text))
	}
	return q, nil
}

// Topics are their names with the numbers of their subscribers.
func appendTopics(b []byte, topics []Topic) []byte {
	for _, t := range topics {
		b = binary.AppendUvarint(appendText(b, t.Name), uint64(t.Subscribers))
	}
	return b
}

func decodeTopics(b []byte) (topics []Topic, err error) {
	for len(b) > 0 {
		var name []byte
		var n uint64
		if name, b, err = takeText(b); err != nil {
			return nil, err
		}
		if n, b, err = takeNumber(b); err != nil {
			return nil, err
		}
		topics = append(topics, Topic{string(name), int64(n)})
	}
	return topics, nil
}
