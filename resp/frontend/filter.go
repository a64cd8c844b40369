package frontend

import (
	"net"
	"slices"
	"strings"
	"time"
)

// Filter selects connections for CLIENT LIST and CLIENT KILL. A connection must match every field that is set; the zero
// Filter matches all connections.
type Filter struct {
	// IDs, if non-nil, lists the client ids that match.
	IDs []uint64
	// Addr and LocalAddr are host:port, and IP is the host of Addr; User is a user's name.
	Addr, LocalAddr, IP, User string
	// Name, LibName and LibVer are the values of CLIENT SETNAME and CLIENT SETINFO.
	Name, LibName, LibVer string
	// Flags and Capa are letters as in CLIENT LIST. The connection must have all of them.
	Flags, Capa string
	// Age and Idle are the minimum age and idle time of the connection, in whole seconds.
	Age, Idle int64
	// DB, if non-nil, is the selected database.
	DB *uint8
	// None matches no connection. It represents a condition that no client can meet.
	None bool
	// Type is the client type, as in CLIENT LIST TYPE.
	Type ClientType
	// Skip is a session that never matches, usually the caller's.
	Skip *Session
	// Not excludes the connections that match any of these filters.
	Not []Filter
}

func (f *Filter) matches(s *Session) bool {
	if f.None || f.Skip == s || !f.matchesConnection(s) || !f.matchesState(s) {
		return false
	}
	return !slices.ContainsFunc(f.Not, func(not Filter) bool { return not.matches(s) })
}

// matchesConnection checks what can be read without the session's lock.
func (f *Filter) matchesConnection(s *Session) bool {
	now := time.Now()
	return (f.IDs == nil || slices.Contains(f.IDs, s.ID)) &&
		unsetOr(f.Addr, s.RemoteAddr) && unsetOr(f.LocalAddr, s.LocalAddr) &&
		(f.IP == "" || f.IP == hostOf(s.RemoteAddr)) &&
		seconds(now, s.Created) >= f.Age && seconds(now, time.UnixMilli(s.lastUsed.Load())) >= f.Idle
}

// matchesState checks the fields that commands can change.
func (f *Filter) matchesState(s *Session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return unsetOr(f.User, s.User) && unsetOr(f.Name, s.Name) &&
		unsetOr(f.LibName, s.LibName) && unsetOr(f.LibVer, s.LibVer) &&
		(f.DB == nil || *f.DB == s.DB) && (f.Type == AnyClient || f.Type == s.clientType()) &&
		hasLetters(s.Capa, f.Capa) && (f.Flags == "" || hasLetters(s.conn.flags(), f.Flags))
}

func unsetOr(wanted, value string) bool { return wanted == "" || wanted == value }

func hasLetters(letters, wanted string) bool { return strings.Trim(wanted, letters) == "" }

// hostOf returns the host part of address, or "" if it has none.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// ClientType is a class of clients, as in CLIENT LIST TYPE.
type ClientType uint8

const (
	// AnyClient matches every client.
	AnyClient ClientType = iota
	// NormalClient is a client without subscriptions.
	NormalClient
	// SubscribedClient is a client with at least one subscription.
	SubscribedClient
	// ReplicaClient is a server that replicates this one.
	ReplicaClient
)

// clientType classifies the session. s.mu must be held.
func (s *Session) clientType() ClientType {
	switch {
	case s.Replica:
		return ReplicaClient
	case s.Subscriptions() > 0:
		return SubscribedClient
	default:
		return NormalClient
	}
}
