package frontend

import (
	"net"
	"slices"
	"strings"
	"time"
)

// Filter selects connections, as CLIENT LIST and CLIENT KILL do. A connection has to pass all that is set; the zero
// Filter passes every one.
type Filter struct {
	// IDs: one of these, when not nil.
	IDs []uint64
	// Addr and LocalAddr are host:port, and IP is the host of Addr; User is a user's name.
	Addr, LocalAddr, IP, User string
	// Name, LibName and LibVer are what the client says of itself.
	Name, LibName, LibVer string
	// Flags and Capa are letters as in CLIENT LIST. The connection must have all of them.
	Flags, Capa string
	// Age and Idle are the least age and idle time of the connection, in whole seconds.
	Age, Idle int64
	// DB is the selected database, when not nil.
	DB *uint8
	// None passes no connection: for values that no client can have.
	None bool
	// Type is the kind of client, as CLIENT LIST TYPE has it.
	Type ClientType
	// Skip is a session that does not pass, usually the caller's.
	Skip *Session
	// Not excludes the connections that pass any of these.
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

// matchesState checks what commands change.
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

// hostOf is empty for an address that has no host.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// ClientType is a kind of clients.
type ClientType uint8

const (
	// AnyClient is every client.
	AnyClient ClientType = iota
	// NormalClient is one without subscriptions.
	NormalClient
	// SubscribedClient is one with some.
	SubscribedClient
	// ReplicaClient is a server that replicates this one.
	ReplicaClient
)

// clientType needs s.mu.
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
