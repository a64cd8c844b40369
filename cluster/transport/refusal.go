package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"
)

// reason is why a handshake was refused. Numbers go over the wire.
type reason uint8

const (
	reasonVersion reason = 1 + iota
	reasonCluster
	reasonNode
	reasonSecret
	reasonSelf
	reasonLoopback
	reasonRemoved
	reasonClock
	reasonClusterID
	reasonDuplicate
)

func (r reason) String() string {
	switch r {
	case reasonVersion:
		return "the nodes run versions that do not go together: stop all, and start them with one, or upgrade all before tls-cluster is set"
	case reasonCluster:
		return "the cluster names differ"
	case reasonClusterID:
		return "the clusters were begun apart"
	case reasonNode:
		return "another node id lives at that address"
	case reasonSecret:
		return "the secrets differ"
	case reasonSelf:
		return "both nodes have the same id"
	case reasonClock:
		return "the clock is too far ahead"
	case reasonDuplicate:
		return "another process uses the node id"
	case reasonLoopback:
		return "without a secret peers are on loopback addresses only"
	case reasonRemoved:
		return "the node was removed from the cluster"
	}
	return "unknown reason"
}

// refusal is the error of a handshake that one end refused.
type refusal struct {
	reason reason
	remote bool // the other end did
	ahead  time.Duration
	detail string // replaces the text of the reason, when set
}

func (r refusal) Error() string {
	if r.reason == reasonClock {
		return r.clockText()
	}
	text := cmp.Or(r.detail, r.reason.String())
	if r.remote {
		return "refused by the peer: " + text
	}
	return "refused: " + text
}

// refuse tells the other end why, as far as that can be done, and returns the error.
func refuse(conn net.Conn, why reason) error {
	writeMessage(conn, messageRefusal, []byte{byte(why)})
	return refusal{reason: why}
}

// refuseUnreleased refuses a peer of an unreleased protocol version. The peer is sent reasonVersion, which it knows.
func refuseUnreleased(conn net.Conn, version uint8) error {
	refuse(conn, reasonVersion)
	const text = "the peer speaks protocol version %d, which was never released: restart it with a released build"
	return refusal{reason: reasonVersion, detail: fmt.Sprintf(text, version)}
}

const (
	// refusalPause is the least time between two lines of the log about the same thing, and lastingPause that from the sixth on: a peer may be
	// away for weeks.
	refusalPause = 10 * time.Second
	lastingPause = time.Minute
	fewRefusals  = 6
	// maxRefusals bounds how many things are told apart.
	maxRefusals = 256
)

// refusalLog writes failed attempts to connect to the log, the first of a kind at once and others after a pause.
type refusalLog struct {
	logger *slog.Logger

	mu   sync.Mutex // guards seen
	seen map[refusalKind]*refusalCount
}

// refusalKind is what counts as the same thing again. The peer is named only in what this node dialed: the ids that
// strangers give are without number.
type refusalKind struct {
	side, peer string
	reason     reason // 0 for a failure that is not a refusal
}

type refusalCount struct {
	last       time.Time
	lines      int // without a longer silence between them
	suppressed int
}

func newRefusalLog(logger *slog.Logger) *refusalLog {
	return &refusalLog{logger: logger, seen: make(map[refusalKind]*refusalCount)}
}

// log notes that connecting to or from a peer failed, and reports whether there is a line of it. Side is dial or accept.
func (l *refusalLog) log(side, peer string, err error, attrs ...any) bool {
	kind := refusalKind{side: side}
	var r refusal
	level := slog.LevelInfo
	if errors.As(err, &r) {
		kind.reason, level = r.reason, slog.LevelWarn
	}
	if side == "dial" {
		kind.peer = peer
	}
	suppressed, ok := l.due(kind)
	if !ok {
		return false
	}
	attrs = append(attrs, "side", side, "peer", peer, "error", err)
	if suppressed > 0 {
		attrs = append(attrs, "suppressed", suppressed)
	}
	l.logger.Log(context.Background(), level, "no connection with peer", attrs...)
	return true
}

// due reports whether a line about this kind may be written now, and how many were not since the last.
func (l *refusalLog) due(kind refusalKind) (suppressed int, ok bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.seen[kind]
	if c == nil {
		if len(l.seen) >= maxRefusals {
			clear(l.seen)
		}
		l.seen[kind] = &refusalCount{last: now, lines: 1}
		return 0, true
	}
	pause, since := refusalPause, now.Sub(c.last)
	if c.lines >= fewRefusals {
		pause = lastingPause
	}
	if since < pause {
		c.suppressed++
		return 0, false
	}
	if since > 2*lastingPause {
		c.lines = 0
	}
	suppressed = c.suppressed
	*c = refusalCount{last: now, lines: c.lines + 1}
	return suppressed, true
}
