package coordinator

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// The kinds of requests that coordinators send. They are part of the peer protocol.
const (
	// KindRun asks a node to coordinate commands.
	KindRun uint8 = 1
	// KindDigest asks a replica whether its copies of some keys equal the coordinator's.
	KindDigest uint8 = 2
	// KindReplicate sends changes to a replica.
	KindReplicate uint8 = 3
	// KindHint sends a fallback changes to keep as hints.
	KindHint uint8 = 4
	// KindHintDigest is KindDigest for a fallback's hints.
	KindHintDigest uint8 = 5
	// KindPage asks a node that has coordinated a command for more of its reply.
	KindPage uint8 = 6
	// KindFetch requests the changes that a replica has beyond the coordinator's context.
	KindFetch uint8 = 7
	// KindRunWithin is KindRun with a start deadline. The payload begins with the time allowed after sending, in
	// microseconds.
	KindRunWithin uint8 = 10
	// KindProbe is a liveness probe.
	KindProbe uint8 = 11
	// KindRunWithIDs is KindRunWithin with flags and ids before each command. A time of 0 means no deadline.
	KindRunWithIDs uint8 = 12
	// KindPrepare asks a replica whether it holds the effect of an earlier attempt and, if not, to promise to reject
	// it.
	KindPrepare uint8 = 13
	// KindSuperseded lists keys of which the peer may hold a superseded change. StatusOK acknowledges them.
	KindSuperseded uint8 = 14
	// KindLock acquires or releases a transaction's locks on keys that the node coordinates.
	KindLock uint8 = 15
	// KindBatchLog adds a batch log entry: an id, and items as in KindReplicate. Without items it releases the entry.
	// Since protocol version 20.
	KindBatchLog uint8 = 66
	// KindReserve is KindPrepare from a coordinator that is the only holder of the effect and wants to keep it. Since
	// protocol version 20.
	KindReserve uint8 = 68
	// KindFollowerDigest is KindDigest from a replica to the coordinator, to confirm follower reads. Since protocol
	// version 20.
	KindFollowerDigest uint8 = 69
	// KindReadDigest is KindDigest, but waits for changes that the replica has voted for. Since protocol version 26.
	KindReadDigest uint8 = 70
	// KindValidate is KindFollowerDigest for a validated read: any primary answers, and it does not count as a use of
	// the keys. Since protocol version 32.
	KindValidate uint8 = 71
	// KindSupersededIn is KindSuperseded after the times of the first and the last promise. Since protocol version 38.
	KindSupersededIn uint8 = 72
)

// The status of a reply.
const (
	StatusOK uint8 = iota
	// StatusRefused means that the request was not served, for example because it was too old or malformed.
	StatusRefused
	// StatusOtherRing means that the request was planned with a different ring. Its changes may have been applied, but
	// do not count.
	StatusOtherRing
	// StatusLate means that the commands arrived after their start deadline and did not run.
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
	// digestOverdue precedes an item of a KindReadDigest if the replica has stopped waiting for a change of the key.
	// In a KindValidate it precedes a copied key with a pending write.
	digestOverdue = 5
	// digestCopy is how a coordinator answers a KindValidate of a node that is no replica: with replica.unlocks (4
	// bytes) and the object. That node adds the number to its next digest.
	digestCopy = 6
)

func readDigestHeader(r *wire.Reader) (how byte, overdue bool) {
	if how = r.Byte(); how == digestOverdue {
		return r.Byte(), true
	}
	return how, false
}

// skipDigestAnswer skips one item of a digest reply.
func skipDigestAnswer(r *wire.Reader) {
	if how, _ := readDigestHeader(r); how != digestSame && how != digestLarge {
		r.Bytes()
	}
}

// largeObject is the size above which a digest reply has only an object's context, since the coordinator may not need
// the object.
const largeObject = 4 << 10

// largeCopy takes its place for a validated read, which has no other way to the object.
const largeCopy = 32 << 10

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
	formObject    = 0
	formDelta     = 1
	formRequestID = 2 // followed by the command's request id and reply, then one of the forms above
	formPiggyback = 3 // followed by piggybacked ids, then one of the forms above
)

// A replicate reply has one byte for each change in turn.
const (
	replicaHas        = 0 // the replica covers the change now
	replicaGap        = 1 // it needs the whole object, with all piggybacked ids
	replicaRefuse     = 2 // its store failed, or it rejects the timestamp or a piggybacked id
	replicaFull       = 3 // its hints are at their limit, or its disk is nearly full
	replicaSuperseded = 4 // it has accepted or promised another attempt
	replicaAborted    = 5 // the command builds on a superseded attempt, so it has promised to reject this one too
)

// appendReplicateItem appends the encoding of a change's delta, or of the whole object where there is none.
func appendReplicateItem(b []byte, key object.Key, encoding, delta []byte) []byte {
	b = wire.AppendKey(b, key)
	if delta != nil {
		return wire.AppendBytes(append(b, formDelta), delta)
	}
	return wire.AppendBytes(append(b, formObject), encoding)
}

// changeOf appends a change as a delta if it has one, and otherwise as the whole object. The engine always provides one
// of the two.
func (m *message) changeOf(c *engine.Change, by effect) {
	if c.Delta != nil {
		m.change(c.Key, by, formDelta, c.Delta)
		return
	}
	encoding, ok := c.Encoding()
	if !ok {
		// a replica would mistake a partial object for the whole
		panic("coordinator: a change without a delta lacks some of its object")
	}
	m.change(c.Key, by, formObject, encoding)
}

// speaksV4 reports whether a peer is known to support neither request ids nor patches. One that has just disconnected
// gets the current encoding, which it refuses if it returns with that version.
func (o *Options) speaksV4(id ring.NodeID) bool {
	return o.Peers.SpeaksOnlyBelow(string(id), transport.Version20)
}

// addChange appends a change for the given replicas. A string patch is replaced by the whole string if one of them does
// not support patches.
func (c *Coordinator) addChange(m *message, change *engine.Change, by effect, to ...ring.NodeID) {
	if change.Patched && slices.ContainsFunc(to, c.speaksV4) {
		if whole, err := c.Store.WholeEncoding(change.Key); err == nil {
			m.change(change.Key, by, formObject, whole)
			return
		}
	}
	m.changeOf(change, by)
}

func appendRequestID(b []byte, m dedup.RequestID) []byte {
	b = binary.BigEndian.AppendUint64(append(b, m.Attempt), m.Origin)
	return binary.AppendUvarint(b, m.Number)
}

func readRequestID(r *wire.Reader) dedup.RequestID {
	return dedup.RequestID{Attempt: r.Byte(), Origin: r.Uint64(), Number: r.Uvarint()}
}

// readOptionalRequestID reads a flag byte and, if that is set, a request id.
func readOptionalRequestID(r *wire.Reader) dedup.RequestID {
	if flag := r.Byte(); flag == 0 {
		return dedup.RequestID{}
	}
	return readRequestID(r)
}

// command appends an item of a run request. Arguments of StableArg bytes or more are not copied.
func (m *message) command(c *Command, quorum ring.Quorum) {
	m.b = appendCommandHeader(m.b, c, quorum)
	for _, arg := range c.Args {
		if len(arg) < StableArg {
			m.b = wire.AppendBytes(m.b, arg)
		} else {
			m.bytes(arg)
		}
	}
}

// appendCommandHeader appends what precedes a command's arguments.
func appendCommandHeader(b []byte, c *Command, quorum ring.Quorum) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(c.Slot))
	b = append(b, c.DB, c.Proto, byte(c.Mode), quorum.R, quorum.W, byte(quorum.Strict))
	b = binary.AppendUvarint(b, uint64(c.FirstKey))
	b = binary.AppendVarint(b, int64(c.LastKey))
	b = binary.AppendUvarint(b, uint64(c.KeyStep))
	return binary.AppendUvarint(b, uint64(len(c.Args)))
}

// readCommand reads one command into an empty c. Its arguments share memory with the message.
func readCommand(r *wire.Reader, c *Command) {
	c.Slot, c.DB, c.Proto, c.Mode = object.Slot(r.Uint16()), r.Byte(), r.Byte(), Mode(r.Byte())
	c.Quorum = ring.Quorum{R: r.Byte(), W: r.Byte(), Strict: ring.Strictness(r.Byte())}
	c.FirstKey = int(r.UvarintMax(maxPosition))
	last := r.Varint()
	c.LastKey = int(last)
	c.KeyStep = int(r.UvarintMax(maxPosition))
	count := r.Uvarint()
	if count > uint64(r.Len()) || count == 0 || c.Slot >= object.Slots || last > int64(count) {
		r.Fail()
		return
	}
	c.Args = slices.Grow(c.Args, int(count))[:count]
	for i := range c.Args {
		c.Args[i] = r.Bytes()
	}
}

// maxPosition bounds the position of the first key, and the distance between keys.
const maxPosition = 1 << 20

// appendOutcome appends an item of a run reply: the outcome code, then the RESP reply or the text of an unnumbered
// error. If the reply has a remainder, its id follows.
func appendOutcome(b []byte, c *Command, keep func(Remainder) uint64) []byte {
	code := outcomeOf(c.Err)
	if code == outcomeReply && c.Remainder != nil {
		b = wire.AppendBytes(append(b, outcomeBegun), c.Reply)
		return binary.BigEndian.AppendUint64(b, keep(c.Remainder))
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

// readOutcome decodes one item into its command. remote returns the Remainder for an id.
func readOutcome(r *wire.Reader, c *Command, remote func(uint64) Remainder) {
	switch code := r.Byte(); code {
	case outcomeReply:
		reply := r.Bytes()
		c.Reply = mem.Append(mem.GrowShared(c.Reply, len(reply)), reply)
	case outcomeBegun:
		c.Reply = append(c.Reply, r.Bytes()...)
		if id := r.Uint64(); !r.Failed() {
			c.Remainder = remote(id)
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

// outcomes lists the errors that are sent as numbers.
var outcomes = [...]error{
	outcomeReply: nil,
	outcomeOther: nil,
	2:            ErrClusterDown,
	3:            ErrNoQuorum,
	4:            ErrIndeterminate,
	5:            ErrClosed,
	6:            ring.ErrImpossibleQuorum,
	7:            ErrNotReplica,
	outcomeBegun: nil,
	9:            ErrLate,
	10:           ErrUnordered,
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

// AppendObject appends a whole object to a replicate request. It is for hinted handoff.
func AppendObject(b []byte, key object.Key, encoding []byte) []byte {
	return appendReplicateItem(b, key, encoding, nil)
}

// Has reports whether a status in a replicate reply says that the replica covers the change now.
func Has(status byte) bool { return status == replicaHas }

// Full reports whether a status in a replicate reply says that the replica lacks the space for the change.
func Full(status byte) bool { return status == replicaFull }
