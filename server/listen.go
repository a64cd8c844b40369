package server

import (
	"cmp"
	"errors"
	"fmt"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/kindredkv/kindred/internal/tlsstream"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/server/config"
)

// port is a listener and the protocol it serves.
type port struct {
	net.Listener
	persona frontend.Persona
	web     bool
}

// listen opens the client ports and the HTTP port on every bind address. It skips optional addresses that the machine
// does not have, and all addresses of an unsupported family.
func (n *Node) listen(c *config.Config) ([]port, error) {
	var out []port
	wanted := []struct {
		number  int
		persona frontend.Persona
		web     bool
		sealed  bool // reject plaintext clients
	}{
		{number: c.Port, persona: frontend.Single},
		{number: c.TLS.Port, persona: frontend.Single, sealed: true},
		{number: c.ClusterPort(), persona: frontend.Cluster, sealed: c.Port == 0},
		{number: c.HTTPPort(), web: true},
	}
	for _, w := range wanted {
		if w.number == 0 {
			continue
		}
		opened := 0
		var failed error
		for _, address := range c.Addresses() {
			l, err := n.network.Listen(address.Join(w.number))
			switch {
			case err == nil:
				if c.TLS.Port != 0 && (w.sealed || w.number != c.Port) {
					l = n.withTLS(l, w.sealed, w.web)
				}
				out = append(out, port{l, w.persona, w.web})
				n.host = cmp.Or(n.host, address.Host)
				opened++
			case address.Optional && addressUnavailable(err):
				failed = errors.Join(failed, err)
			case familyUnsupported(err):
				n.log.Warn("skipping a bind address: its address family is not supported",
					"address", address.Host, "error", err)
				failed = errors.Join(failed, err)
			default:
				return out, fmt.Errorf("listen: %w", err)
			}
		}
		if opened == 0 {
			return out, fmt.Errorf("listen: no address of bind can be used: %w", failed)
		}
	}
	if c.UnixSocket != "" {
		file, err := listenFile(c)
		if err != nil {
			return out, err
		}
		n.file = file
		out = append(out, port{Listener: file.Listener, persona: frontend.Single})
	}
	return out, nil
}

// withTLS wraps a listener to accept TLS, and to require it if must is set.
func (n *Node) withTLS(l net.Listener, must, web bool) net.Listener {
	by := n.certificates.Clients
	if web {
		by = n.certificates.Web
	}
	return &tlsstream.Listener{Listener: l, Config: by, Must: must, HandshakeTimeout: handshakeTimeout}
}

func closeAll(ports []port) {
	for _, p := range ports {
		_ = p.Close()
	}
}

// serve starts accepting connections.
func (n *Node) serve(ports []port) {
	for _, p := range ports {
		if p.web {
			if n.web == nil {
				registry := prometheus.NewRegistry()
				registry.MustRegister(metrics{n}, exporter{n}, collectors.NewGoCollector(),
					collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
				n.web = newWeb(n.ready, registry, n.live.Config().EnableDebugCommand != "no", n.newConsole(), n.log)
			}
			n.running.Go(func() { serveWeb(n.web, limited(p.Listener, divide(openFiles()).web), n.log) })
			continue
		}
		n.running.Go(func() {
			if err := n.clients.Serve(p.Listener, p.persona); !errors.Is(err, frontend.ErrServerClosed) {
				n.log.Error("a client port failed", "address", p.Addr(), "error", err)
			}
		})
	}
}
