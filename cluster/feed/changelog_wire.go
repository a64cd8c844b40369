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

// logRequest is a poll. It is encoded as JSON, since it is small and there is one per round, whatever the load.
type logRequest struct {
	Cursor uint64
	// Open begins the cursor at the end of the log, and Close ends it.
	Open, Close bool
	Position    uint64
	// Continues marks the later pages of a round, which need not wait for writes.
	Continues bool
	// Replica is nil while the replica is not connected.
	Replica *Replica
	Confirmed
}

func (r *logRequest) encode() []byte {
	b, _ := json.Marshal(r) // it has only strings, numbers and booleans
	return b
}

// logResponse is the reply to a poll: three numbers and encoded records. An empty reply means that records were lost.
type logResponse struct {
	next    uint64 // the position after the records
	end     uint64 // of the log
	barrier uint64 // the node's latest
	records []changelog.Record
}

var errMalformedLog = errors.New("malformed response to a change log poll")

func encodeLogResponse(next, end, barrier uint64, records [][]byte) []byte {
	var b []byte
	for _, n := range []uint64{next, end, barrier} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	for _, r := range records {
		b = append(b, r...)
	}
	return b
}

func decodeLogResponse(b []byte) (a logResponse, err error) {
	if len(b) == 0 {
		return a, ErrLost
	}
	head := wire.NewReader(b)
	a.next, a.end, a.barrier = head.Uint64LE(), head.Uint64LE(), head.Uint64LE()
	if head.Failed() {
		return logResponse{}, errMalformedLog
	}
	for b = head.Rest(); len(b) > 0; {
		var r changelog.Record
		r, b, err = changelog.Decode(b)
		if err != nil {
			return a, err
		}
		a.records = append(a.records, r)
	}
	return a, nil
}
