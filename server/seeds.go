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

// seeds returns the entries of join other than this node, which is at host. founder reports whether join names this
// node too. If no entry matches host literally, names are resolved and compared by address.
func seeds(c *config.Config, host string) (others []config.Seed, founder bool) {
	self := func(s config.Seed) bool {
		return s.GossipPort == c.GossipPort() && (s.Host == host || (s.Host == "localhost" && host == "127.0.0.1"))
	}
	if !slices.ContainsFunc(c.Join, self) {
		ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
		defer cancel()
		own := lookup(ctx, host)
		self = func(s config.Seed) bool { return s.GossipPort == c.GossipPort() && resolvesTo(ctx, s.Host, own) }
	}
	for _, seed := range c.Join {
		if self(seed) {
			founder = true
		} else {
			others = append(others, seed)
		}
	}
	return others, founder
}

// resolvesTo reports whether name is this machine's host name or resolves to one of the addresses in own.
func resolvesTo(ctx context.Context, name string, own []netip.Addr) bool {
	if _, err := netip.ParseAddr(name); err == nil {
		return false // a literal address, already compared
	}
	if machine, err := os.Hostname(); err == nil && name == machine { // often resolves to a loopback address
		return true
	}
	return slices.ContainsFunc(lookup(ctx, name), func(a netip.Addr) bool { return slices.Contains(own, a) })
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
