package membership

import (
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
)

// mismatches maps memberlist's messages to the reasons for which gossip refuses a node.
var mismatches = []struct{ said, reason string }{
	{"no installed keys could decrypt", "another secret"},
	{"Decrypt packet failed", "another secret"},
	{"encryption is configured but remote state is not encrypted", "it has no secret"},
	{"remote state is encrypted and encryption is not configured", "this node has no secret"},
	{"with unacceptable label", "another cluster-name"},
	{ErrOtherCluster.Error(), otherCluster},
	{ErrIncompatible.Error(), incompatible},
}

// noLabel is in the message on a connection that has sent nothing, such as a port check or a probe that has timed out.
// No cluster has an empty name.
const noLabel = `with unacceptable label ""`

// incompatible is the generic reason. The delegate logs the details.
const incompatible = "other replicas or vnodes, or another version"

// otherCluster is the reason for refusing a node of another cluster. Both sides log it, and the operator decides which
// node moves.
const otherCluster = "it is of another cluster, and clusters that were begun apart do not merge: " +
	"start the node that is to move to the other's with join, on an empty directory"

// mismatch is the reason that a line of memberlist's log gives for a refusal; empty when it is about something else.
func mismatch(line string) string {
	for _, m := range mismatches {
		if strings.Contains(line, m.said) && !strings.Contains(line, noLabel) {
			return m.reason
		}
	}
	return ""
}

func reasons() (all []string) {
	for _, m := range mismatches {
		all = append(all, m.reason)
	}
	return all
}

const (
	// refusalLogInterval is how often a refused node that keeps trying is logged.
	refusalLogInterval = time.Minute
	// maxForeignNodes bounds the addresses that are tracked individually. Further ones share an entry.
	maxForeignNodes = 64
)

// refusalLog logs the nodes that gossip refuses. A refused node retries every few seconds, so it is logged on first
// contact and then periodically, with a count.
type refusalLog struct {
	log *slog.Logger
	now func() time.Time

	mu   sync.Mutex // guards seen
	seen map[foreignNode]*refusals
}

func newRefusalLog(log *slog.Logger) *refusalLog {
	return &refusalLog{log: log, now: time.Now, seen: map[foreignNode]*refusals{}}
}

// foreignNode identifies a refused node by its host or gossip address, and the reason.
type foreignNode struct{ host, reason string }

type refusals struct {
	count int       // since last
	last  time.Time // when the node was last logged
}

// intercept reports whether a line of memberlist's log describes a refusal, and if so logs it as one.
func (s *refusalLog) intercept(line string) bool {
	key := foreignNode{sender(line), mismatch(line)}
	if key.reason == otherCluster || key.reason == incompatible {
		return true // already logged by the delegate
	}
	if key.host == "" || key.reason == "" {
		return false
	}
	s.refused(key)
	return true
}

// refused logs a refusal, subject to the rate limit.
func (s *refusalLog) refused(key foreignNode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen[key] == nil && len(s.seen) >= maxForeignNodes {
		key.host = "others"
	}
	r, now := s.seen[key], s.now()
	switch {
	case r == nil:
		s.seen[key] = &refusals{last: now}
		s.log.Warn("a node was refused", "reason", key.reason, "address", key.host)
	case now.Sub(r.last) < refusalLogInterval:
		r.count++
	default:
		s.log.Warn("a node is still being refused", "reason", key.reason, "address", key.host, "times", r.count+1)
		*r = refusals{last: now}
	}
}

// sender returns the sending host named in a line of memberlist's log, or "". The port is dropped, because that of a
// stream is ephemeral.
func sender(line string) string {
	_, address, ok := strings.Cut(line, "from=")
	host, _, err := net.SplitHostPort(strings.TrimSpace(address))
	if !ok || err != nil {
		return ""
	}
	return host
}
