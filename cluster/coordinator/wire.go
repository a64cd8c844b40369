package coordinator

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// The kinds of requests that coordinators send. They are part of the peer protocol.
const (
	// KindRun asks a node to coordinate commands.
	KindRun uint8 = 1
	// KindDigest asks a replica whether it holds what the coordinator holds.
	KindDigest uint8 = 2
	// KindReplicate brings changes to a replica.
	KindReplicate uint8 = 3
	// KindHint brings a fallback changes that it is to keep for primaries.
	KindHint uint8 = 4
	// KindHintDigest asks a fallback whether it keeps what the coordinator holds.
	KindHintDigest uint8 = 5
	// KindPage asks a node that has coordinated a command for more of its reply.
	KindPage uint8 = 6
	// KindFetch asks a replica for what it holds beyond what the coordinator has seen.
	KindFetch uint8 = 7
	// KindRunSoon is KindRun of commands that are not to be begun later than so many microseconds after they were sent:
	// the payload begins with their number.
	KindRunSoon uint8 = 10
	// KindProbe asks for a sign of life.
	KindProbe uint8 = 11
	// KindRunMarked is KindRunSoon with marked commands among the others. The number is 0 when they may be begun at any
	// time.
	KindRunMarked uint8 = 12
	// KindClaim asks a replica whether it holds the effect of an earlier attempt at a command, and not to take it any
	// more.
	KindClaim uint8 = 13
	// KindOvertaken names keys for which the peer may hold a change that was overtaken before it was lost.
	KindOvertaken uint8 = 14
	// KindTurn is about the turn of a step at keys that the node coordinates.
	KindTurn uint8 = 15
	// KindBundle has a node keep the changes of a step: a number, and items as those of KindReplicate. Without items
	// the keeping ends. Since protocol version 20.
	KindBundle uint8 = 66
	// KindReserve is KindClaim of a coordinator that holds the effect alone, and wants to keep it. Since protocol
	// version 20.
	KindReserve uint8 = 68
	// KindNear is KindDigest of a replica that runs reads in place of their coordinator. Since protocol version 20.
	KindNear uint8 = 69
)

// The status of a reply.
const (
	StatusOK uint8 = iota
	// StatusRefused says that the request was not looked at: it was too old, or not understood.
	StatusRefused
	// StatusOtherRing says that the request was made by a ring that is not the one of this node. What it brought may
	// have been taken, and does not count.
	StatusOtherRing
	// StatusLate says that commands came later than they were to be begun, and were not.
	StatusLate
)

// ErrMalformed says that a peer's message cannot be decoded.
var ErrMalformed = errors.New("malformed peer message")

// A digest request is a list of keys with the digest that the coordinator has of each.
func appendDigestItem(b []byte, key object.Key, d causal.Digest) []byte {
	b = wire.AppendKey(b, key)
	return binary.BigEndian.AppendUint64(b, uint64(d))
}

// A digest reply has an item for each key in turn: 0 when the replica's digest is the same, else 1 and its object; or,
// when that is large, 2 and its context.
const (
	digestSame   = 0
	digestDiffer = 1
	digestSeen   = 2
	digestDeltas = 3
	digestLarge  = 4
)

// skipDigestAnswer skips one item of a digest reply.
func skipDigestAnswer(r *wire.Reader) {
	if how := r.Byte(); how != digestSame {
		r.Bytes()
	}
}

// largeObject is from how many bytes on an object is not sent before it is known to be news.
const largeObject = 4 << 10

// decodeContext reads a context that is all of b.
func decodeContext(b []byte) (causal.Context, error) {
	context, rest, err := causal.DecodeContext(nil, b)
	if err == nil && len(rest) > 0 {
		err = ErrMalformed
	}
	return context, err
}

// A replicate request is a list of changes: key, form, bytes.
const (
	formObject = 0
	formDelta  = 1
	formMarked = 2 // the mark of the command follows, and its reply, then one of the forms above
	formRiders = 3 // riders follow, then one of the forms above
)

// A replicate reply has one byte for each change in turn.
const (
	replicaHas    = 0 // the replica covers the change now
	replicaGap    = 1 // it needs the whole object, with all its riders
	replicaRefuse = 2 // its store failed, or it refuses the time or a rider
	replicaFull   = 3 // it has no room: its hints take as much as they may, or its disk is nearly full
	replicaVoid   = 4 // another attempt at the command takes effect there
)

// appendReplicateItem appends the encoding of a change's delta, or of the whole object where there is none.
func appendReplicateItem(b []byte, key object.Key, encoding, delta []byte) []byte {
	b = wire.AppendKey(b, key)
	if delta != nil {
		return wire.AppendBytes(append(b, formDelta), delta)
	}
	return wire.AppendBytes(append(b, formObject), encoding)
}

// changeOf appends what brings another replica an edit, of which the engine has always given the one or the other.
func (m *message) changeOf(c *engine.Change, by effect) {
	if c.Delta != nil {
		m.change(c.Key, by, formDelta, c.Delta)
		return
	}
	encoding, ok := c.Encoding()
	if !ok {
		// a replica would take that for all there is
		panic("coordinator: a change without a delta lacks some of its object")
	}
	m.change(c.Key, by, formObject, encoding)
}

// addChange appends what brings some replicas an edit. Where one of them does not understand a change of parts of a
// string, it is the whole string.
func (c *Coordinator) addChange(m *message, change *engine.Change, by effect, to ...ring.NodeID) {
	takes := func(id ring.NodeID) bool { return id == c.Self || c.Peers.SpeaksV20(string(id)) }
	if change.Patched && slices.ContainsFunc(to, func(id ring.NodeID) bool { return !takes(id) }) {
		if whole, err := c.Store.WholeEncoding(change.Key); err == nil {
			m.change(change.Key, by, formObject, whole)
			return
		}
	}
	m.changeOf(change, by)
}

func appendMark(b []byte, m dedup.Mark) []byte {
	b = binary.BigEndian.AppendUint64(append(b, m.Attempt), m.Origin)
	return binary.AppendUvarint(b, m.Number)
}

func readMark(r *wire.Reader) dedup.Mark {
	return dedup.Mark{Attempt: r.Byte(), Origin: r.Uint64(), Number: r.Uvarint()}
}

// readOptionalMark reads a flag byte and, if that is set, a request id.
func readOptionalMark(r *wire.Reader) dedup.Mark {
	if flag := r.Byte(); flag == 0 {
		return dedup.Mark{}
	}
	return readMark(r)
}

// A run request is a list of commands. Arguments that stay as they are for good are not copied.
func (m *message) command(c *Command) {
	b := m.b
	b = binary.BigEndian.AppendUint16(b, uint16(c.Slot))
	b = append(b, c.DB, c.Proto, byte(c.Mode), c.Quorum.R, c.Quorum.W, byte(c.Quorum.Strict))
	b = binary.AppendUvarint(b, uint64(c.FirstKey))
	b = binary.AppendVarint(b, int64(c.LastKey))
	b = binary.AppendUvarint(b, uint64(c.Step))
	m.b = binary.AppendUvarint(b, uint64(len(c.Args)))
	for _, arg := range c.Args {
		if len(arg) < StableArg {
			m.b = wire.AppendBytes(m.b, arg)
		} else {
			m.bytes(arg)
		}
	}
}

// readCommand reads one command. Its arguments share memory with the message.
func readCommand(r *wire.Reader) *Command {
	c := &Command{Slot: object.Slot(r.Uint16()), DB: r.Byte(), Proto: r.Byte(), Mode: Mode(r.Byte())}
	c.Quorum = quorum.Choice{R: r.Byte(), W: r.Byte(), Strict: quorum.Strictness(r.Byte())}
	c.FirstKey = int(r.UvarintMax(maxPosition))
	last := r.Varint()
	c.LastKey = int(last)
	c.Step = int(r.UvarintMax(maxPosition))
	count := r.Uvarint()
	if count > uint64(r.Len()) || count == 0 || c.Slot >= object.Slots || last > int64(count) {
		r.Fail()
		return c
	}
	c.Args = make([][]byte, count)
	for i := range c.Args {
		c.Args[i] = r.Bytes()
	}
	return c
}

// maxPosition bounds the position of the first key, and the distance between keys.
const maxPosition = 1 << 20

// A run reply has an item for each command in turn: its outcome, and the RESP reply or the text of an unnamed error.
// Where the reply has a rest there is the id of that, too.
func appendOutcome(b []byte, c *Command, keep func(Rest) uint64) []byte {
	code := outcomeOf(c.Err)
	if code == outcomeReply && c.Rest != nil {
		b = wire.AppendBytes(append(b, outcomeBegun), c.Reply)
		return binary.BigEndian.AppendUint64(b, keep(c.Rest))
	}
	c.Drop()
	b = append(b, code)
	switch code {
	case outcomeReply:
		return wire.AppendBytes(b, c.Reply)
	case outcomeOther:
		return wire.AppendBytes(b, []byte(c.Err.Error()))
	default:
		return b
	}
}

// readOutcome reads one item into its command. far is the rest of a reply that its node keeps under an id.
func readOutcome(r *wire.Reader, c *Command, far func(uint64) Rest) {
	switch code := r.Byte(); code {
	case outcomeReply:
		c.Reply = append(c.Reply, r.Bytes()...)
	case outcomeBegun:
		c.Reply = append(c.Reply, r.Bytes()...)
		if id := r.Uint64(); !r.Failed() {
			c.Rest = far(id)
		}
	case outcomeOther:
		c.Err = errors.New(r.Text())
	default:
		if int(code) >= len(outcomes) {
			r.Fail()
			return
		}
		c.Err = outcomes[code]
	}
}

// outcomes are the errors that travel by number.
var outcomes = [...]error{
	outcomeReply: nil,
	outcomeOther: nil,
	2:            ErrClusterDown,
	3:            ErrNoQuorum,
	4:            ErrIndeterminate,
	5:            ErrClosed,
	6:            quorum.ErrImpossible,
	7:            ErrNotReplica,
	outcomeBegun: nil,
	9:            ErrLate,
}

const (
	outcomeReply = 0
	outcomeOther = 1
	outcomeBegun = 8
)

func outcomeOf(err error) byte {
	if err == nil {
		return outcomeReply
	}
	for i, e := range outcomes {
		if e != nil && errors.Is(err, e) {
			return byte(i)
		}
	}
	return outcomeOther
}

// AppendObject appends a whole object to a replicate request that is not a coordinator's: a hint on its way to its
// owner.
func AppendObject(b []byte, key object.Key, encoding []byte) []byte {
	return appendReplicateItem(b, key, encoding, nil)
}

// Has reports whether a status in a replicate reply says that the replica covers the change now.
func Has(status byte) bool { return status == replicaHas }
