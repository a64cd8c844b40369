package feed

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/internal/wire"
)

// Replica is the state of a Redis replica and of its replication stream.
type Replica struct {
	Host   string
	Port   int
	Online bool // it has its snapshot
	// Lag is the seconds since its last acknowledgement.
	Lag    int64
	ReplID string
	// First is the offset of the first byte in the backlog, Offset that of the last byte sent, and Acked that of the
	// last byte acknowledged.
	First, Offset, Acked int64
}

// Confirmed are the latest barriers of one node that a replica has passed, and has synced to its append-only file.
type Confirmed struct{ Acked, Synced uint64 }

// request is a poll. It travels as JSON: it is small, and there is one for each round, whatever the load.
type request struct {
	Cursor uint64
	// Open begins the cursor at the end of the log, and Close ends it.
	Open, Close bool
	Position    uint64
	// Replica is nil while the replica is not connected.
	Replica *Replica
	Confirmed
}

func (r *request) encode() []byte {
	b, _ := json.Marshal(r) // it has only strings, numbers and booleans
	return b
}

// answer is the reply to a poll: three numbers and encoded records. An empty reply says that records were lost.
type answer struct {
	next    uint64 // the position after the records
	end     uint64 // of the log
	barrier uint64 // the node's latest
	records []changelog.Record
}

var errMalformed = errors.New("malformed answer to a poll of a change log")

func encodeAnswer(next, end, barrier uint64, records [][]byte) []byte {
	var b []byte
	for _, n := range []uint64{next, end, barrier} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	for _, r := range records {
		b = append(b, r...)
	}
	return b
}

func decodeAnswer(b []byte) (a answer, err error) {
	if len(b) == 0 {
		return a, ErrLost
	}
	head := wire.NewReader(b)
	a.next, a.end, a.barrier = head.Uint64LE(), head.Uint64LE(), head.Uint64LE()
	if head.Failed() {
		return answer{}, errMalformed
	}
	for b = head.Rest(); len(b) > 0; {
		var r changelog.Record
		if r, b, err = changelog.Decode(b); err != nil {
			return a, err
		}
		a.records = append(a.records, r)
	}
	return a, nil
}
