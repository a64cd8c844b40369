package pubsub

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/wire"
)

// The kinds of requests between services. They are part of the peer protocol.
const (
	// KindFollow polls a node for changes to its subscriptions.
	KindFollow uint8 = 80
	// KindPublish carries messages. The reply is the number of receivers of each.
	KindPublish uint8 = 81
	// KindTopics queries a node's subscriptions.
	KindTopics uint8 = 82
	// KindSequenced is KindPublish with a sequence, and replaces it since protocol version 36. The reply to a duplicate
	// is empty.
	KindSequenced uint8 = 85
)

// Handles reports whether requests of a kind are for Serve.
func Handles(kind uint8) bool {
	return (kind >= KindFollow && kind <= KindTopics) || kind == KindSequenced
}

const (
	statusOK uint8 = iota
	statusRefused
)

var (
	// ErrMalformed means that a peer's message cannot be decoded.
	ErrMalformed = errors.New("malformed message about channels")

	errRefused = errors.New("refused")
	errGap     = errors.New("earlier messages are missing")
)

// Serve handles a request from another node. It does not block.
func (s *Service) Serve(from ring.NodeID, r *transport.Request) {
	reply := func(payload []byte) { r.Respond(statusOK, payload) }
	if err := s.serve(from, r.Kind, r.Payload, reply); err != nil {
		if !errors.Is(err, errGap) {
			s.o.Logger.Warn("a peer's request was refused", "peer", string(from), "kind", r.Kind, "error", err)
		}
		r.Respond(statusRefused)
	}
}

// serve calls reply once, perhaps later, or returns an error.
func (s *Service) serve(from ring.NodeID, kind uint8, payload []byte, reply func([]byte)) error {
	switch kind {
	case KindFollow:
		epoch, acked, err := decodeFollow(payload)
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.followers.follow(from, epoch, acked, reply)
		s.unlock()
	case KindPublish, KindSequenced:
		receivers, err := s.serveMessages(from, kind, payload)
		if err != nil {
			return err
		}
		reply(appendReceivers(nil, receivers))
	case KindTopics:
		q, err := decodeQuery(payload)
		if err != nil {
			return err
		}
		reply(appendTopics(nil, s.topics(q)))
	default:
		return ErrMalformed
	}
	return nil
}

func (s *Service) serveMessages(from ring.NodeID, kind uint8, payload []byte) (receivers []int64, err error) {
	var seq *sequence
	if kind == KindSequenced {
		decoded, err := decodeSequence(payload)
		if err != nil {
			return nil, err
		}
		seq, payload = &decoded, payload[sequenceSize:]
	}
	messages, err := decodeMessages(payload)
	if err != nil {
		return nil, err
	}
	return s.receive(from, seq, messages)
}

const sequenceSize = 3 * 8

func appendSequence(b []byte, s sequence) []byte {
	b = slices.Grow(b, sequenceSize)
	for _, n := range []uint64{s.epoch, s.number, s.oldest} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// decodeSequence decodes the start of a request.
func decodeSequence(b []byte) (sequence, error) {
	r := wire.NewReader(b[:min(len(b), sequenceSize)])
	s := sequence{r.Uint64LE(), r.Uint64LE(), r.Uint64LE()}
	return s, r.Err(ErrMalformed)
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
	return wire.AppendBytes(wire.AppendBytes(append(b, kind), m.Channel), m.Payload)
}

func decodeMessages(b []byte) (messages []Message, err error) {
	for r := wire.NewReader(b); r.Len() > 0; {
		kind := r.Byte()
		m := Message{Kind: Kind(kind &^ foreignBit), Foreign: kind&foreignBit != 0}
		m.Channel, m.Payload = r.Bytes(), r.Bytes()
		if r.Failed() || (m.Kind != Channel && m.Kind != Shard) {
			return nil, ErrMalformed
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
	r := wire.NewReader(b)
	for r.Len() > 0 {
		receivers = append(receivers, int64(r.Uvarint()))
	}
	if r.Failed() {
		return nil, ErrMalformed
	}
	return receivers, nil
}

// unfollowSeq, as the acknowledged sequence number, means that the sender has stopped following.
const unfollowSeq = math.MaxUint64

// A poll is the epoch that the follower knows and the last change it has applied.
func appendFollow(b []byte, epoch, acked uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, epoch), acked)
}

func decodeFollow(b []byte) (epoch, acked uint64, err error) {
	r := wire.NewReader(b)
	epoch, acked = r.Uint64LE(), r.Uint64LE()
	return epoch, acked, r.Err(ErrMalformed)
}

// update is the response to a poll.
type update struct {
	epoch, last uint64 // the process's epoch, and the sequence number of the latest change
	snapshot    bool   // changes lists every subscription rather than a delta
	changes     []filterChange
}

const goneBit = 0x80

// An update is the epoch, the latest sequence number, the snapshot flag, and the changes. A change is a kind, with
// goneBit for a removal, and a hash or a pattern.
func appendUpdate(b []byte, n update) []byte {
	b = wire.AppendBool(appendFollow(b, n.epoch, n.last), n.snapshot)
	for _, c := range n.changes {
		b = appendChange(b, c)
	}
	return b
}

func appendChange(b []byte, c filterChange) []byte {
	kind := byte(c.Kind)
	if c.Gone {
		kind |= goneBit
	}
	b = append(b, kind)
	if c.Kind == Pattern {
		return wire.AppendBytes(b, c.Pattern)
	}
	return binary.LittleEndian.AppendUint64(b, c.Hash)
}

func decodeUpdate(b []byte) (n update, err error) {
	r := wire.NewReader(b)
	n.epoch, n.last, n.snapshot = r.Uint64LE(), r.Uint64LE(), r.Bool()
	for r.Len() > 0 {
		kind := r.Byte()
		c := filterChange{Gone: kind&goneBit != 0, Kind: Kind(kind &^ goneBit)}
		switch {
		case c.Kind == Pattern:
			c.Pattern = r.Text()
		case c.Kind > Shard:
			r.Fail()
		default:
			c.Hash = r.Uint64LE()
		}
		n.changes = append(n.changes, c)
	}
	return n, r.Err(ErrMalformed)
}

// A query is a topic kind and a flag, followed by names if the flag is set, or else by a pattern.
func appendQuery(b []byte, q TopicQuery) []byte {
	b = wire.AppendBool(append(b, byte(q.Kind)), q.Names != nil)
	if q.Names != nil {
		for _, name := range q.Names {
			b = wire.AppendBytes(b, name)
		}
		return b
	}
	return wire.AppendBytes(b, q.Pattern)
}

func decodeQuery(b []byte) (q TopicQuery, err error) {
	r := wire.NewReader(b)
	q.Kind = Kind(r.Byte())
	if r.Bool() {
		q.Names = []string{}
		for r.Len() > 0 {
			q.Names = append(q.Names, r.Text())
		}
	} else if r.Len() > 0 {
		q.Pattern = r.Text()
	}
	if r.Failed() || q.Kind > Shard {
		return TopicQuery{}, ErrMalformed
	}
	return q, nil
}

// Topics are their names with the numbers of their subscribers.
func appendTopics(b []byte, topics []TopicCount) []byte {
	for _, t := range topics {
		b = binary.AppendUvarint(wire.AppendBytes(b, t.Name), uint64(t.Subscribers))
	}
	return b
}

func decodeTopics(b []byte) (topics []TopicCount, err error) {
	r := wire.NewReader(b)
	for r.Len() > 0 {
		topics = append(topics, TopicCount{r.Text(), int64(r.Uvarint())})
	}
	if r.Failed() {
		return nil, ErrMalformed
	}
	return topics, nil
}
