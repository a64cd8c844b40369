package cluster

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// The errors of errands.
var (
	// ErrNoErrands says that a node cannot run commands for this one.
	ErrNoErrands = errors.New("the node cannot be asked from here: its version is older")
	errRefused   = errors.New("this node runs no commands for others")
)

// maxUser bounds the name of a user, whose length takes one byte.
const maxUser = 255

// Errand has another node run commands of a user, and returns their replies. Both are in RESP. The other goes by its own rules for that user.
func (n *Node) Errand(node, user string, commands []byte, timeout time.Duration) ([]byte, error) {
	return n.send(node, transport.Version20, user, commands, timeout)
}

func (n *Node) send(node string, version uint8, user string, commands []byte, timeout time.Duration) ([]byte, error) {
	switch {
	case len(user) > maxUser:
		return nil, coordinator.ErrMalformed
	case !n.peers.Up(node):
		return nil, peers.ErrAway
	case !n.peers.Speaks(node, version):
		return nil, ErrNoErrands
	}
	payload := append(append([]byte{byte(len(user))}, user...), commands...)
	return n.peers.Ask(ring.NodeID(node), peers.KindErrand, payload, timeout)
}

// NoErrand reports whether an error of Errand says that the other node has run nothing.
func NoErrand(err error) bool {
	return errors.Is(err, ErrNoErrands) || errors.Is(err, peers.ErrAway) || errors.Is(err, transport.ErrNotSent)
}

// serveErrand answers a peer.
func (n *Node) serveErrand(request *transport.Request) ([]byte, error) {
	p := request.Payload
	switch {
	case n.errand == nil:
		return nil, errRefused
	case len(p) == 0 || len(p) < 1+int(p[0]):
		return nil, coordinator.ErrMalformed
	}
	end := 1 + int(p[0])
	return n.errand(string(p[1:end]), p[end:], request.Timeout-request.Age())
}
