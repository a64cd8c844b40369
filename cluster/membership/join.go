package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// JoinFailure explains to operators why this node has not reached another yet. It is empty if it has, or if the cause
// is unknown.
func (m *Membership) JoinFailure() string {
	if why := m.joinFailure.Load(); why != nil && !m.Joined() {
		return *why
	}
	return ""
}

func (m *Membership) setJoinFailure(why string) { m.joinFailure.Store(&why) }

// createLater starts gossiping as soon as the advertised name resolves. why is the error of the first attempt.
func (m *Membership) createLater(ctx context.Context, why error) {
	pause, loggedAt := m.options.Redial, time.Time{}
	for ; why != nil; why = m.create() {
		m.setJoinFailure(why.Error())
		if time.Since(loggedAt) >= refusalLogInterval {
			m.options.Logger.Warn("this node cannot gossip yet, will retry", "reason", why)
			loggedAt = time.Now()
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		pause = min(2*pause, m.options.MaxRedial)
	}
	m.gossip(ctx)
}

// joinError describes a failed attempt to join a node.
type joinError struct {
	who, reason string
	other       bool // the node belongs to another cluster
}

func (u *joinError) Error() string { return u.who + ": " + u.reason }

// hangUps are the suffixes of errors on a connection that the peer has closed.
var hangUps = []string{"EOF", "connection reset by peer", "broken pipe", "closed pipe"}

// hangsUp is the reason given for a node that closes the connection without a response, as memberlist does when the
// cluster names differ.
const hangsUp = "it hangs up, as a node with another cluster-name does"

// clientAddress returns the client address, by which operators know it, of the member with a gossip address.
func (m *Membership) clientAddress(address string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.known.records {
		if r.GossipAddress() == address {
			return net.JoinHostPort(r.Host, strconv.Itoa(int(r.Port)))
		}
	}
	return address
}

// join exchanges state with the node at address, which errors refer to as who. It returns nil on success.
//
// A node that is frozen or unreachable takes memberlist's TCPTimeout, and the exchange cannot be canceled. Close
// therefore abandons it, as memberlist's Shutdown does with its own exchanges.
func (m *Membership) join(address, who string) *joinError {
	result := make(chan *joinError, 1)
	go func() { result <- m.exchange(address, who) }()
	select {
	case failed := <-result:
		return failed
	case <-m.stopped:
		return &joinError{who: who, reason: "this node is stopping"}
	}
}

// exchange is the blocking part of join.
func (m *Membership) exchange(address, who string) *joinError {
	host, port, _ := net.SplitHostPort(address)
	if m.options.exposed(host) {
		return &joinError{who: who, reason: ErrNoSecret.Error()}
	}
	n, err := m.list.Join([]string{address})
	if n > 0 {
		return nil
	}
	text := "it has no address"
	if err != nil {
		text = strings.TrimSpace(err.Error())
	}
	u := &joinError{who: who, reason: mismatch(text)}
	u.other = u.reason == otherCluster
	switch {
	case u.reason != "":
	case slices.ContainsFunc(hangUps, func(s string) bool { return strings.HasSuffix(text, s) }):
		u.reason = fmt.Sprintf("%s; here that is %q", hangsUp, m.options.Cluster)
	default:
		u.reason = lastClause(errors.New(text))
		if !strings.Contains(text, "failed to resolve") {
			u.reason += ", at gossip port " + port
		}
	}
	return u
}

// lastClause returns the cause at the end of a network error, without the addresses that precede it.
func lastClause(err error) string {
	if err == nil {
		return "no such host"
	}
	text := strings.Join(strings.Fields(err.Error()), " ")
	return cmp.Or(strings.TrimSpace(text[strings.LastIndex(text, ": ")+1:]), text)
}
