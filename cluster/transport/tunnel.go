package transport

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
)

// A node that cannot connect to a running peer does so through a third one, the proxy. The layers above then see no
// partial partition: see Alfatafta et al., Toward a Generic Fault Tolerance Technique for Partial Network Partitioning
// (2020).
//
//	dialer ── handshake that names a target ──▶ proxy ── dials ──▶ target
//	       ═══════════ the ordinary handshake, TLS and frames ════════▶
//
// The proxy only copies bytes (tunnel_proxy.go), so all guarantees of a connection hold from end to end.

const (
	// tunnelAfter is for how long direct attempts must have failed. A shorter outage is not worth the switch back.
	tunnelAfter = 250 * time.Millisecond
	// maxProxies is how many are tried after each direct attempt.
	maxProxies = 3
	// A tunnel is given up after directChecks successful checks of the direct link in a row.
	directChecks, directCheckPause = 3, time.Second
)

// Proxy returns the node through which the connection to a peer is tunneled, or "".
func (t *Transport) Proxy(id string) string {
	if p := (*t.peers.Load())[id]; p != nil {
		if conn := p.conn.Load(); conn != nil {
			return conn.proxy
		}
	}
	return ""
}

// connectByAnyRoute connects directly or, if that fails, through a tunnel. The error is that of the direct attempt.
func (p *peer) connectByAnyRoute(downSince time.Time) (*outgoing, error) {
	t := p.transport
	conn, err := p.connect(p.dial)
	_, refused := errors.AsType[refusal](err)
	if err == nil || refused || time.Since(downSince) < tunnelAfter || !t.options.Running(p.id) {
		return conn, err
	}
	for _, proxy := range t.proxies() {
		conn, err := p.connect(func(ctx context.Context) (net.Conn, error) { return proxy.openTunnel(ctx, p.id) })
		if err == nil {
			conn.proxy = proxy.id
			return conn, nil
		}
	}
	return nil, err
}

// proxies returns some random peers to try.
func (t *Transport) proxies() (all []*peer) {
	for _, p := range *t.peers.Load() {
		if p.carriesTunnels() {
			all = append(all, p)
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), maxProxies)]
}

// carriesTunnels reports whether the link to a peer may be one half of a tunnel. It must have outlasted a whole failed
// attempt, or a node that has just returned would be reached through whichever peer noticed that first.
func (p *peer) carriesTunnels() bool {
	conn, o := p.conn.Load(), &p.transport.options
	return conn != nil && conn.proxy == "" && conn.version >= VersionTunnels && conn.silence.Load() == 0 &&
		time.Since(conn.clock.start) > max(o.DialTimeout, o.HandshakeTimeout)
}

// openTunnel returns a connection that this peer passes on to a target. It closes it if it cannot.
func (p *peer) openTunnel(ctx context.Context, target string) (net.Conn, error) {
	conn, err := p.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	h := p.transport.handshaker()
	h.target = target
	if _, _, err := h.dial(conn, p.id); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

var errDirectLink = errors.New("the direct link works again")

// leaveTunnel closes a tunneled connection once the direct link works, unless ctx ends first. A check asks the peer for
// a tunnel to itself, since any other handshake would replace the connection.
func (p *peer) leaveTunnel(ctx context.Context, tunneled *outgoing) {
	for passed := 0; passed < directChecks; {
		if throttle.Sleep(ctx, directCheckPause) != nil {
			return
		}
		conn, err := p.openTunnel(ctx, p.id)
		if err != nil {
			passed = 0
			continue
		}
		conn.Close()
		passed++
	}
	p.dialNow()
	tunneled.close(errDirectLink)
}
