package server

import (
	"context"
	"fmt"
	"net"

	"github.com/kindredkv/kindred/server/config"
)

// The peer and gossip ports listen on one address, called bound here: the first bind address that the machine has.
// Without a secret they listen on loopback only.

// advertised returns the host that is advertised to clients and peers: the configured one, else bound, or an address of
// this machine if bound is a wildcard.
func advertised(c *config.Config, bound string) string {
	ip := net.ParseIP(bound)
	switch {
	case c.Advertise != "":
		return c.Advertise
	case ip == nil || !ip.IsUnspecified():
		return bound
	case c.Secret == "":
		return loopback(bound)
	}
	return outwardAddress(bound)
}

// peerBind returns the IP address to listen on for peers and gossip. Given a host name, memberlist would listen on all
// addresses.
func peerBind(c *config.Config, bound string) (string, error) {
	if c.Secret == "" {
		return loopback(bound), nil
	}
	if net.ParseIP(bound) != nil {
		return bound, nil
	}
	ips, err := net.DefaultResolver.LookupIP(context.Background(), "ip", bound)
	if err != nil {
		return "", fmt.Errorf("bind: %w", err)
	}
	for _, ip := range ips {
		if ip.To4() != nil { // prefer IPv4, as net.Listen does
			return ip.String(), nil
		}
	}
	return ips[0].String(), nil
}

// isIPv6 reports whether host is a literal IPv6 address.
func isIPv6(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.To4() == nil
}

// loopback returns the loopback address of bound's address family.
func loopback(bound string) string {
	if isIPv6(bound) {
		return "::1"
	}
	return "127.0.0.1"
}

// outwardAddress returns this machine's first global unicast address in the wildcard's family, or else loopback.
func outwardAddress(wildcard string) string {
	addresses, _ := net.InterfaceAddrs() // on error, fall back to loopback
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() && isIPv6(n.IP.String()) == isIPv6(wildcard) {
			return n.IP.String()
		}
	}
	return loopback(wildcard)
}
