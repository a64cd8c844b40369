package config

import (
	"errors"
	"strings"
)

// Announce is what cluster and Sentinel clients are told. Empty and 0 stand for the node's own host and port.
type Announce struct {
	// These are the directives cluster-announce-*.
	IP, ClientIPv4, ClientIPv6, Hostname     string
	Port, TLSPort, ClientPort, ClientTLSPort int
	// EndpointType is cluster-preferred-endpoint-type.
	EndpointType string
	// ReplicaIP and ReplicaPort are replica-announce-*, from which a Redis Sentinel takes a server's address, too.
	ReplicaIP   string
	ReplicaPort int
	// MasterNames are the names that SENTINEL knows the cluster by.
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
			"Address that cluster clients are told. Empty: advertise, which other nodes use in any case."),
		host("cluster-announce-client-ipv4", func(a *Announce) *string { return &a.ClientIPv4 },
			"Overrides cluster-announce-ip for clients that connect by IPv4."),
		host("cluster-announce-client-ipv6", func(a *Announce) *string { return &a.ClientIPv6 },
			"Overrides cluster-announce-ip for clients that connect by IPv6."),
		host("cluster-announce-hostname", func(a *Announce) *string { return &a.Hostname },
			"Host name that cluster clients are told beside the address."),
		port("cluster-announce-port", func(a *Announce) *int { return &a.Port },
			"Port that cluster clients are told. 0: cluster-port."),
		port("cluster-announce-tls-port", func(a *Announce) *int { return &a.TLSPort },
			"Port that cluster clients with TLS are told. 0: the same as others."),
		port("cluster-announce-client-port", func(a *Announce) *int { return &a.ClientPort },
			"Overrides cluster-announce-port."),
		port("cluster-announce-client-tls-port", func(a *Announce) *int { return &a.ClientTLSPort },
			"Overrides cluster-announce-tls-port."),
		mutable(row("cluster-preferred-endpoint-type", "ip", enum("ip", "hostname", "unknown-endpoint"),
			func(c *Config) *string { return &c.Announce.EndpointType },
			"What CLUSTER SLOTS and CLUSTER SHARDS tell clients to connect to.")),
		aliased("slave-announce-ip", host("replica-announce-ip", func(a *Announce) *string { return &a.ReplicaIP },
			"Address that Sentinel clients are told. Empty: advertise.")),
		aliased("slave-announce-port", port("replica-announce-port", func(a *Announce) *int { return &a.ReplicaPort },
			"Port that Sentinel clients are told. 0: port, or tls-port for clients with TLS.")),
		mutable(row("sentinel-master-name", "mymaster", words("name …", checkMasterNames),
			func(c *Config) *[]string { return &c.Announce.MasterNames },
			"Names that Sentinel clients ask for. Should be equal on all nodes.")),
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
