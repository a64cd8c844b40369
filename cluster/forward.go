package cluster

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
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
	replies := make(chan transport.Reply, 1)
	n.send(node, user, commands, timeout, func(r transport.Reply) { replies <- r })
	return n.peers.AwaitReply(replies)
}

// send calls done once, possibly before it returns.
func (n *Node) send(node, user string, commands []byte, timeout time.Duration, done func(transport.Reply)) {
	switch {
	case len(user) > maxUser:
		done(transport.Reply{Err: coordinator.ErrMalformed})
	case !n.peers.Up(node):
		done(transport.Reply{Err: peers.ErrUnreachable})
	case !n.peers.SpeaksV20(node), user == NodeUser && !n.peers.Speaks(node, transport.VersionClusterAdmin):
		done(transport.Reply{Err: ErrCannotForward})
	default:
		payload := append(append([]byte{byte(len(user))}, user...), commands...)
		n.peers.Call(node, peers.KindForward, payload, timeout, done)
	}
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
