package membership

// Announced holds the addresses that are reported to clients for a node, where they differ from its listening
// addresses, as behind NAT. Zero values mean the node's own. Peers do not use them.
type Announced struct {
	// IP is for cluster clients. IPv4 and IPv6 take precedence for clients that are connected by that protocol.
	IP       string `json:"ip,omitempty"`
	IPv4     string `json:"ipv4,omitempty"`
	IPv6     string `json:"ipv6,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	// ClusterPort is for cluster clients, and ClusterTLSPort for those of them that use TLS.
	ClusterPort    uint16 `json:"clusterPort,omitempty"`
	ClusterTLSPort uint16 `json:"clusterTLSPort,omitempty"`
	// Host and Port are for Sentinel clients, and TLSPort for those of them that use TLS.
	Host    string `json:"host,omitempty"`
	Port    uint16 `json:"port,omitempty"`
	TLSPort uint16 `json:"tlsPort,omitempty"`
}

// longestText is the length of the longest name or address.
func (a *Announced) longestText() int {
	return max(len(a.IP), len(a.IPv4), len(a.IPv6), len(a.Hostname), len(a.Host))
}
