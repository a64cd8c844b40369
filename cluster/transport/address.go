package transport

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
)

// A peer that advertises a name must stay reachable while DNS is down, and while a cache has its previous address, as
// in Kubernetes for up to 30 s after a restart. So it is also dialed where it has been seen. The handshake proves who
// answers.

// headStart is how much sooner each address is dialed than the next.
const headStart = 25 * time.Millisecond

// addresses returns where to dial the peer: as advertised, where it connects from, and where it was reached last. Some
// other program may answer at the last two, so the attempt after a failed handshake uses only the first.
func (p *peer) addresses() []string {
	all := []string{*p.address.Load()}
	if _, err := netip.ParseAddrPort(all[0]); err == nil || p.misdialed.Load() {
		return all
	}
	for _, seen := range []*string{p.transport.origin(p.id), p.reached.Load()} {
		if seen != nil && !slices.Contains(all, *seen) {
			all = append(all, *seen)
		}
	}
	return all
}

// origin returns the source IP of a peer's direct connection to this node, with its peer port, or nil.
func (t *Transport) origin(id string) *string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if in := t.incoming[id]; in != nil && in.direct {
		return &in.address
	}
	return nil
}

// noteAttempt records the outcome of a direct attempt. conn is nil if dialing has failed.
func (p *peer) noteAttempt(conn net.Conn, err error) {
	p.misdialed.Store(conn != nil && err != nil && !p.misdialed.Load())
	if err == nil {
		p.reached.Store(new(conn.RemoteAddr().String()))
	}
}

// Resolving is a Network that has names resolved by Lookup, which must return an address or an error.
type Resolving struct {
	Network
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
}

// Dial connects to any address of the host.
func (r Resolving) Dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return r.Network.Dial(ctx, address)
	}
	ips, err := r.Lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	addresses := make([]string, len(ips))
	for i, ip := range ips {
		addresses[i] = net.JoinHostPort(ip.String(), port)
	}
	return dialFirst(ctx, r.Network, addresses)
}

// dialFirst returns the first connection to any of the addresses, or else the error of the first address.
func dialFirst(ctx context.Context, network Network, addresses []string) (net.Conn, error) {
	if len(addresses) == 1 {
		return network.Dial(ctx, addresses[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, errs := make(chan net.Conn, len(addresses)), make([]error, len(addresses))
	var dials sync.WaitGroup
	for i, address := range addresses {
		dials.Go(func() {
			if i > 0 && throttle.Sleep(ctx, time.Duration(i)*headStart) != nil {
				return
			}
			var conn net.Conn
			if conn, errs[i] = network.Dial(ctx, address); errs[i] == nil {
				conns <- conn
				cancel()
			}
		})
	}
	dials.Wait()
	close(conns)
	first, ok := <-conns
	for late := range conns {
		late.Close()
	}
	if !ok {
		return nil, errs[0]
	}
	return first, nil
}

// IP returns the address of a peer that is connected directly over TCP, and otherwise the zero value.
func (t *Transport) IP(id string) netip.Addr {
	if p := (*t.peers.Load())[id]; p != nil {
		if conn := p.conn.Load(); conn != nil && conn.route == direct {
			if tcp, ok := conn.conn.RemoteAddr().(*net.TCPAddr); ok {
				return tcp.AddrPort().Addr().Unmap()
			}
		}
	}
	return netip.Addr{}
}
