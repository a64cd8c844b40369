package cluster

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// Errors of forwarded requests.
var (
	// ErrCannotForward means that the other node's version is too old to run forwarded requests.
	ErrCannotForward = errors.New("the node cannot be asked from here: its version is older")
	errRefused       = errors.New("this node runs no commands for others")
)

// maxUser bounds the name of a user, whose length takes one byte.
const maxUser = 255

// Forward runs commands on another node on behalf of a user and returns their replies, both in RESP. The other node
// applies its own ACL rules for that user.
func (n *Node) Forward(node, user string, commands []byte, timeout time.Duration) ([]byte, error) {
	return n.send(node, transport.Version20, user, commands, timeout)
}

func (n *Node) send(node string, version uint8, user string, commands []byte, timeout time.Duration) ([]byte, error) {
	switch {
	case len(user) > maxUser:
		return nil, coordinator.ErrMalformed
	case !n.peers.Up(node):
		return nil, peers.ErrUnreachable
	case !n.peers.Speaks(node, version):
		return nil, ErrCannotForward
	}
	payload := append(append([]byte{byte(len(user))}, user...), commands...)
	return n.peers.Request(ring.NodeID(node), peers.KindForward, payload, timeout)
}

// NotForwarded reports whether an error from Forward guarantees that the other node ran nothing.
func NotForwarded(err error) bool {
	return errors.Is(err, ErrCannotForward) || errors.Is(err, peers.ErrUnreachable) ||
		errors.Is(err, transport.ErrNotSent)
}

// serveForwarded runs a request that a peer has forwarded.
func (n *Node) serveForwarded(request *transport.Request) ([]byte, error) {
	p := request.Payload
	switch {
	case n.runForwarded == nil:
		return nil, errRefused
	case len(p) == 0 || len(p) < 1+int(p[0]):
		return nil, coordinator.ErrMalformed
	}
	end := 1 + int(p[0])
	return n.runForwarded(string(p[1:end]), p[end:], request.Timeout-request.Age())
}
