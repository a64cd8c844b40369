package config

import (
	"errors"
	"strings"
)

// Announce holds the addresses announced to cluster and Sentinel clients. Zero values mean the node's own host and
// port.
type Announce struct {
	// These are the directives cluster-announce-*.
	IP, ClientIPv4, ClientIPv6, Hostname     string
	Port, TLSPort, ClientPort, ClientTLSPort int
	// EndpointType is cluster-preferred-endpoint-type.
	EndpointType string
	// ReplicaIP and ReplicaPort are replica-announce-*, from which a Redis Sentinel takes a server's address, too.
	ReplicaIP   string
	ReplicaPort int
	// MasterNames are the master names that SENTINEL accepts.
	MasterNames []string
}

func announceRows() []Directive {
	host := func(name string, field func(*Announce) *string, doc string) Directive {
		of := func(c *Config) *string { return field(&c.Announce) }
		return mutable(row(name, "", text[string]("host", checkOptionalHost), of, doc))
	}
	port := func(name string, field func(*Announce) *int, doc string) Directive {
		of := func(c *Config) *int { return field(&c.Announce) }
		return mutable(row(name, "0", integer[int](0, maxPort), of, doc))
	}
	return []Directive{
		host("cluster-announce-ip", func(a *Announce) *string { return &a.IP },
			"Address announced to cluster clients. Empty: advertise, which peers always use."),
		host("cluster-announce-client-ipv4", func(a *Announce) *string { return &a.ClientIPv4 },
			"Overrides cluster-announce-ip for clients that connect by IPv4."),
		host("cluster-announce-client-ipv6", func(a *Announce) *string { return &a.ClientIPv6 },
			"Overrides cluster-announce-ip for clients that connect by IPv6."),
		host("cluster-announce-hostname", func(a *Announce) *string { return &a.Hostname },
			"Host name announced to cluster clients in addition to the address."),
		port("cluster-announce-port", func(a *Announce) *int { return &a.Port },
			"Port announced to cluster clients. 0: cluster-port."),
		port("cluster-announce-tls-port", func(a *Announce) *int { return &a.TLSPort },
			"Port announced to cluster clients that use TLS. 0: the same as for other clients."),
		port("cluster-announce-client-port", func(a *Announce) *int { return &a.ClientPort },
			"Overrides cluster-announce-port."),
		port("cluster-announce-client-tls-port", func(a *Announce) *int { return &a.ClientTLSPort },
			"Overrides cluster-announce-tls-port."),
		mutable(row("cluster-preferred-endpoint-type", "ip", enum("ip", "hostname", "unknown-endpoint"),
			func(c *Config) *string { return &c.Announce.EndpointType },
			"What CLUSTER SLOTS and CLUSTER SHARDS tell clients to connect to.")),
		aliased("slave-announce-ip", host("replica-announce-ip", func(a *Announce) *string { return &a.ReplicaIP },
			"Address announced to Sentinel clients. Empty: advertise.")),
		aliased("slave-announce-port", port("replica-announce-port", func(a *Announce) *int { return &a.ReplicaPort },
			"Port announced to Sentinel clients. 0: port, or tls-port for clients with TLS.")),
		mutable(row("sentinel-master-name", "mymaster", words("name …", checkMasterNames),
			func(c *Config) *[]string { return &c.Announce.MasterNames },
			"Master names that Sentinel clients can ask for. Should be equal on all nodes.")),
	}
}

func checkMasterNames(names []string) error {
	for _, name := range names {
		if name == "" || strings.ContainsFunc(name, func(c rune) bool { return c < '!' || c > '~' }) {
			return errors.New("a name must be visible ASCII characters")
		}
	}
	return nil
}
