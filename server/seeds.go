package server

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/kindredkv/kindred/server/config"
)

// resolveTimeout limits the total time for resolving the names in join at startup.
const resolveTimeout = 2 * time.Second

// seeds returns the entries of join that may name another node than this one, which is at host. founder reports whether
// join names this node too. If no entry matches host literally, names are resolved and compared by address. A name with
// several addresses, such as that of a service, can name both this node and others.
func seeds(c *config.Config, host string) (others []config.Seed, founder bool) {
	literal := func(s config.Seed) bool {
		return s.GossipPort == c.GossipPort() && (s.Host == host || (s.Host == "localhost" && host == "127.0.0.1"))
	}
	names := func(s config.Seed) (self, other bool) { return literal(s), !literal(s) }
	if !slices.ContainsFunc(c.Join, literal) {
		ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
		defer cancel()
		own, aliases := lookup(ctx, host), wildcardAddresses(c)
		names = func(s config.Seed) (self, other bool) {
			if s.GossipPort != c.GossipPort() {
				return false, true
			}
			return resolvesTo(ctx, s.Host, own, aliases)
		}
	}
	for _, seed := range c.Join {
		self, other := names(seed)
		founder = founder || self
		if other {
			others = append(others, seed)
		}
	}
	return others, founder
}

// resolvesTo reports whether name is this machine's host name or resolves to one of the addresses in own, and whether
// it may name another node. Beside an address in own, neither aliases nor addresses of the other family count as
// another node, since one host commonly has them.
func resolvesTo(ctx context.Context, name string, own, aliases []netip.Addr) (self, other bool) {
	if _, err := netip.ParseAddr(name); err == nil {
		return false, true // a literal address, already compared
	}
	if machine, err := os.Hostname(); err == nil && name == machine { // often resolves to a loopback address
		return true, false
	}
	all := lookup(ctx, name)
	at := slices.IndexFunc(all, func(a netip.Addr) bool { return slices.Contains(own, a) })
	return at >= 0, at < 0 || slices.ContainsFunc(all, func(a netip.Addr) bool {
		return a.Is4() == all[at].Is4() && !slices.Contains(own, a) && !slices.Contains(aliases, a)
	})
}

// wildcardAddresses returns the machine's addresses if the node listens for peers on all of them.
func wildcardAddresses(c *config.Config) (all []netip.Addr) {
	if bind := c.Addresses(); len(bind) == 0 || !net.ParseIP(bind[0].Host).IsUnspecified() {
		return nil
	}
	interfaces, _ := net.InterfaceAddrs() // an unknown address counts as another node
	for _, a := range interfaces {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, prefix.Addr())
		}
	}
	return all
}

// lookup returns a host's addresses, or none on error.
func lookup(ctx context.Context, host string) []netip.Addr {
	all, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // an unresolvable host counts as another node
	for i := range all {
		all[i] = all[i].Unmap()
	}
	return all
}

// gossipOf returns the seeds' gossip addresses, and a map from each to the entry as configured.
func gossipOf(seeds []config.Seed) (addresses []string, written map[string]string) {
	written = map[string]string{}
	for _, s := range seeds {
		addresses = append(addresses, s.Gossip())
		written[s.Gossip()] = s.String()
	}
	return addresses, written
}
