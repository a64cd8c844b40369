package replication

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"maps"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/resp/frontend"
)

const (
	// backlogBytes is how much of a stream is kept for a replica that reconnects, and backlogTTL for how long.
	backlogBytes = 16 << 20
	backlogTTL   = time.Minute
	// window is how many bytes a replica may leave unacknowledged.
	window = 64 << 20
)

// link is the state of a replication stream and of the connection that it goes to.
type link struct {
	id      string
	offset  int64 // of the last byte
	backlog []byte

	session *frontend.Session // nil while the replica is disconnected
	host    string
	port    int
	online  bool // the snapshot is sent, and the stream may follow
	// acked and synced are the offsets that the replica has applied, and has in its append-only file.
	acked, synced int64
	lastHeard     time.Time

	// marks are the barriers in the stream that the replica has not synced, in order.
	marks     []mark
	confirmed map[ring.NodeID]feed.Confirmed

	acknowledges bool // false while it loads its snapshot, and for a client of SYNC
}

// mark is a barrier with its offset in the stream.
type mark struct {
	barrier
	offset int64
}

// maxMarks bounds the marks, since a replica without an append-only file syncs none. A later mark covers dropped ones.
const maxMarks = 1 << 10

func newID() string {
	var id [20]byte
	_, _ = rand.Read(id[:]) // it never fails
	return hex.EncodeToString(id[:])
}

func (l *link) append(b []byte) {
	l.offset += int64(len(b))
	l.backlog = append(l.backlog, b...)
	if over := len(l.backlog) - backlogBytes; over > backlogBytes/4 {
		l.backlog = bytes.Clone(l.backlog[over:])
	}
}

// since returns the stream after an offset, if the backlog has it.
func (l *link) since(offset int64) (missing []byte, ok bool) {
	n := l.offset - offset
	if n < 0 || n > int64(len(l.backlog)) {
		return nil, false
	}
	return l.backlog[int64(len(l.backlog))-n:], true
}

// open reports whether more may be added to the stream. Nothing is added for a replica that is disconnected.
func (l *link) open() bool { return l.session != nil && l.online && l.offset-l.acked <= window }

// mark records that the stream so far has everything before these barriers.
func (l *link) mark(barriers []barrier) {
	for _, b := range barriers {
		l.marks = append(l.marks, mark{b, l.offset})
	}
	l.confirm()
	l.marks = l.marks[max(0, len(l.marks)-maxMarks):]
}

// confirm moves the confirmed barriers up to the replica's offsets. It replaces the map, which polls share.
func (l *link) confirm() {
	if len(l.marks) == 0 {
		return
	}
	confirmed := map[ring.NodeID]feed.Confirmed{}
	maps.Copy(confirmed, l.confirmed)
	for _, m := range l.marks {
		c := confirmed[m.node]
		if m.offset <= l.acked {
			c.Acked = m.number
		}
		if m.offset <= l.synced {
			c.Synced = m.number
		}
		confirmed[m.node] = c
	}
	l.confirmed = confirmed
	l.marks = slices.DeleteFunc(l.marks, func(m mark) bool { return m.offset <= min(l.acked, l.synced) })
}

// replica is nil while the replica is disconnected.
func (l *link) replica(now time.Time) *feed.Replica {
	if l.session == nil {
		return nil
	}
	return &feed.Replica{
		Host: l.host, Port: l.port, Online: l.online, Lag: int64(now.Sub(l.lastHeard) / time.Second),
		ReplID: l.id, First: l.offset - int64(len(l.backlog)) + 1, Offset: l.offset, Acked: l.acked,
	}
}
