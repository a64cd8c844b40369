package admin

import (
	"cmp"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// endpoint is the address of a node that is announced to a cluster client.
type endpoint struct {
	ip, hostname string
	port         int
}

// endpointOf returns a node's endpoint for the client's IP version and use of TLS.
func endpointOf(h *command.Handler, n *cluster.NodeStatus, client *frontend.Session) endpoint {
	a := h.Cluster.Presence(n.ID).Announced
	ip, port := a.IPv4, a.ClusterPort
	if strings.HasPrefix(client.RemoteAddr, "[") {
		ip = a.IPv6
	}
	if client.TLS {
		port = cmp.Or(a.ClusterTLSPort, port)
	}
	return endpoint{ip: cmp.Or(ip, a.IP, n.Host), hostname: a.Hostname, port: cmp.Or(int(port), n.ClusterPort)}
}

// The values of cluster-preferred-endpoint-type besides ip.
const (
	byHostname = "hostname"
	byUnknown  = "unknown-endpoint"
)

// preferred returns the host that the client should connect to. Empty means the host that it queried, and "?" means
// unknown.
func (e endpoint) preferred(kind string) string {
	switch kind {
	case byHostname:
		return cmp.Or(e.hostname, "?")
	case byUnknown:
		return ""
	default:
		return e.ip
	}
}

// writeNode writes a node of CLUSTER SLOTS: the preferred endpoint, the port, the id, and the other endpoints.
func (e endpoint) writeNode(w *resp.Writer, id, kind string) {
	w.Array(4)
	if kind == byUnknown {
		w.Null()
	} else {
		w.BulkString(e.preferred(kind))
	}
	w.Int(int64(e.port))
	w.BulkString(id)
	var others []string
	if kind == byHostname || kind == byUnknown {
		others = append(others, "ip", e.ip)
	}
	if kind != byHostname && e.hostname != "" {
		others = append(others, "hostname", e.hostname)
	}
	writePairs(w, others)
}

// writePairs writes name, value, name, value … as a map.
func writePairs(w *resp.Writer, pairs []string) {
	w.Map(len(pairs) / 2)
	for _, text := range pairs {
		w.BulkString(text)
	}
}
