package blocking

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// The kinds of requests between services. They are part of the peer protocol.
const (
	// KindWatch reports wait queues to a coordinator. The reply is empty.
	KindWatch uint8 = 8
	// KindOffer offers elements of a key to a node. The reply is an offerResult, sent once the round has ended.
	KindOffer uint8 = 9
)

// Handles reports whether requests of a kind are for Serve.
func Handles(kind uint8) bool { return kind == KindWatch || kind == KindOffer }

const (
	statusOK uint8 = iota
	statusRefused
)

// ErrMalformed means that a peer's message cannot be decoded.
var ErrMalformed = errors.New("malformed message about waiting clients")

// notice reports the state of a queue.
type notice struct {
	key Key
	state
}

// Serve handles a request from another node. It does not block.
func (s *Service) Serve(from ring.NodeID, r *transport.Request) {
	var err error
	switch r.Kind {
	case KindWatch:
		var notices []notice
		notices, err = decodeNotices(r.Payload)
		if err == nil {
			s.dispatcher.watch(from, notices)
			r.Respond(statusOK)
		}
	case KindOffer:
		var k Key
		var n int
		k, n, err = decodeOffer(r.Payload)
		if err == nil {
			s.offered(k, n, func(a offerResult) { r.Respond(statusOK, appendOfferResult(nil, a)) })
		}
	default:
		err = ErrMalformed
	}
	if err != nil {
		s.o.Logger.Warn("a peer's request was refused", "peer", string(from), "kind", r.Kind, "error", err)
		r.Respond(statusRefused)
	}
}

// A key is its type, database, and name with its length.
func appendKey(b []byte, k Key) []byte {
	return wire.AppendBytes(append(b, byte(k.Kind), k.DB), k.Name)
}

func readKey(r *wire.Reader) (k Key) {
	k.Kind, k.DB, k.Name = object.Kind(r.Byte()), r.Byte(), r.Text()
	return k
}

// readCount reads a number that must not be 0, and caps it at unlimited.
func readCount(r *wire.Reader) int64 {
	n := r.Uvarint()
	if n == 0 {
		r.Fail()
	}
	return int64(min(n, unlimited))
}

// A watch request is a list of keys, each with the state of its queue.
func appendNotices(b []byte, notices []notice) []byte {
	for _, n := range notices {
		b = appendState(appendKey(b, n.key), n.state)
	}
	return b
}

// A state is its sequence number and its number of groups, then for each group the age in milliseconds, the number of
// clients, and the elements each wants.
func appendState(b []byte, s state) []byte {
	b = binary.AppendUvarint(b, s.seq)
	b = binary.AppendUvarint(b, uint64(len(s.groups)))
	for _, g := range s.groups {
		b = binary.AppendUvarint(b, uint64(g.age.Milliseconds()))
		b = binary.AppendUvarint(b, uint64(g.clients))
		b = binary.AppendUvarint(b, uint64(g.each))
	}
	return b
}

func readState(r *wire.Reader) (s state) {
	s.seq = r.Uvarint()
	for groups := r.UvarintMax(maxGroups); groups > 0 && !r.Failed(); groups-- {
		s.groups = append(s.groups, group{age: readAge(r), clients: readCount(r), each: readCount(r)})
	}
	return s
}

// maxAge caps the ages that peers report, so that arithmetic on them cannot overflow.
const maxAge = 100 * 365 * 24 * time.Hour

func readAge(r *wire.Reader) time.Duration {
	return time.Duration(min(r.Uvarint(), uint64(maxAge.Milliseconds()))) * time.Millisecond
}

func decodeNotices(b []byte) (notices []notice, err error) {
	r := wire.NewReader(b)
	for r.Len() > 0 {
		notices = append(notices, notice{readKey(&r), readState(&r)})
	}
	if r.Failed() {
		return nil, ErrMalformed
	}
	return notices, nil
}

// An offer is a key and a number.
func appendOffer(b []byte, k Key, n int64) []byte {
	return binary.AppendUvarint(appendKey(b, k), uint64(n))
}

func decodeOffer(b []byte) (k Key, n int, err error) {
	r := wire.NewReader(b)
	k, n = readKey(&r), int(readCount(&r))
	return k, n, r.Err(ErrMalformed)
}

// An offer result is the number of clients served and the state of the queue.
func appendOfferResult(b []byte, a offerResult) []byte {
	return appendState(binary.AppendUvarint(b, uint64(a.took)), a.state)
}

func decodeOfferResult(b []byte) (a offerResult, err error) {
	r := wire.NewReader(b)
	a.took = int(min(r.Uvarint(), unlimited))
	a.state = readState(&r)
	return a, r.Err(ErrMalformed)
}
