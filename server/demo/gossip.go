package demo

import (
	"errors"
	"io"
	"log"
	"net"
	"time"

	"github.com/hashicorp/memberlist"
)

// gossip is memberlist's own transport behind the fence.
type gossip struct {
	*memberlist.NetTransport
	fence   *fence
	packets chan *memberlist.Packet
	streams chan net.Conn
	ended   chan struct{}
}

var errCut = errors.New("the network is partitioned")

func newGossip(f *fence, host string, port int) (*gossip, error) {
	below, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
		BindAddrs: []string{host}, BindPort: port, Logger: log.New(io.Discard, "", 0),
	})
	if err != nil {
		return nil, err
	}
	g := &gossip{below, f, make(chan *memberlist.Packet), make(chan net.Conn), make(chan struct{})}
	go g.receive()
	return g, nil
}

// receive forwards incoming packets and streams, or drops them while the fence is closed.
func (g *gossip) receive() {
	for {
		select {
		case p := <-g.NetTransport.PacketCh():
			if !g.fence.passes() {
				continue
			}
			select {
			case g.packets <- p:
			case <-g.ended:
			}
		case c := <-g.NetTransport.StreamCh():
			if !g.fence.passes() {
				_ = c.Close()
				continue
			}
			select {
			case g.streams <- c:
			case <-g.ended:
			}
		case <-g.ended:
			return
		}
	}
}

// PacketCh implements memberlist.Transport.
func (g *gossip) PacketCh() <-chan *memberlist.Packet { return g.packets }

// StreamCh implements memberlist.Transport.
func (g *gossip) StreamCh() <-chan net.Conn { return g.streams }

// WriteTo implements memberlist.Transport.
func (g *gossip) WriteTo(b []byte, to string) (time.Time, error) {
	return g.WriteToAddress(b, memberlist.Address{Addr: to})
}

// WriteToAddress implements memberlist.NodeAwareTransport. As with UDP, packets are dropped silently.
func (g *gossip) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if !g.fence.passes() {
		return time.Now(), nil
	}
	return g.NetTransport.WriteToAddress(b, to)
}

// DialTimeout implements memberlist.Transport.
func (g *gossip) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	return g.DialAddressTimeout(memberlist.Address{Addr: to}, timeout)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (g *gossip) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if !g.fence.passes() {
		return nil, errCut
	}
	return g.NetTransport.DialAddressTimeout(to, timeout)
}

// Shutdown implements memberlist.Transport.
func (g *gossip) Shutdown() error {
	close(g.ended)
	return g.NetTransport.Shutdown()
}
