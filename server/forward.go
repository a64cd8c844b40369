package server

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
	"github.com/kindredkv/kindred/server/console"
)

// pipeConn is one end of an in-memory pipe that reports the real client's address.
type pipeConn struct {
	net.Conn
	from net.Addr
}

func (c pipeConn) RemoteAddr() net.Addr { return c.from }

// bounds limit the duration of a round trip, and the bytes of its replies.
type bounds struct {
	timeout time.Duration
	bytes   int
}

func within(timeout time.Duration) bounds { return bounds{timeout, console.MaxReplyBytes} }

// roundTrip runs RESP-encoded commands over an in-memory client connection and returns the replies, so that ACLs,
// limits and statistics apply as for any client. begin, if not nil, prepares the session.
func (n *Node) roundTrip(
	ctx context.Context, from net.Addr, commands []byte, b bounds, begin func(*frontend.Session),
) ([]byte, error) {
	near, far := net.Pipe()
	defer near.Close()
	defer context.AfterFunc(ctx, func() { near.Close() })()
	go n.clients.ServeAs(pipeConn{far, from}, frontend.Single, begin)
	return console.RoundTripUpTo(near, commands, b.timeout, b.bytes)
}

var errNoUser = errors.New("there is no such user at this node")

// runAs runs commands as a user who has authenticated elsewhere.
func (n *Node) runAs(ctx context.Context, user string, from net.Addr, commands []byte, b bounds) ([]byte, error) {
	known := false
	replies, err := n.roundTrip(ctx, from, commands, b, func(s *frontend.Session) {
		known = n.handler.Assume(s, user)
		if !known {
			s.Close = true
		}
		s.Forwarded = transaction.IsForwarded(commands)
		s.Update(func() { s.Name = "console" })
	})
	if err == nil && !known && len(replies) == 0 {
		return nil, errNoUser
	}
	return replies, err
}

// peerAddress is the address of a session that runs forwarded commands.
var peerAddress = &net.UnixAddr{Name: command.PeerAddress, Net: "pipe"}

// serveForwarded runs a request forwarded by another node.
func (n *Node) serveForwarded(user string, commands []byte, timeout time.Duration) ([]byte, error) {
	if !n.joined.Load() {
		return nil, errors.New("this node is starting")
	}
	if user == cluster.NodeUser {
		return n.handler.ServeNode(commands)
	}
	return n.runAs(context.Background(), user, peerAddress, commands, within(timeout))
}

// consoleBackend adapts a Node to console.Backend.
type consoleBackend struct{ *Node }

// Login implements console.Backend by running AUTH, so the same rules apply and failures appear in ACL LOG.
func (b consoleBackend) Login(from net.Addr, user, password string) (console.User, error) {
	auth := [][]byte{[]byte("AUTH"), []byte(password)}
	if user == "" {
		user = "default"
	} else {
		auth = [][]byte{auth[0], []byte(user), auth[1]}
	}
	first := []byte(nil)
	if password != "" || user != "default" {
		first = console.AppendCommand(nil, auth)
	}
	replies, err := b.roundTrip(context.Background(), from, first, within(loginTimeout), nil)
	if err != nil {
		return console.User{}, err
	}
	if len(replies) > 0 && replies[0] == '-' {
		return console.User{}, console.ErrorOf(replies)
	}
	standing := b.handler.AuthState(user)
	if first == nil && !standing.Open {
		return console.User{}, console.ErrPassword
	}
	return console.User{Name: user, Open: standing.Open, Proof: standing.Proof}, nil
}

// loginTimeout limits the AUTH of a login.
const loginTimeout = 10 * time.Second

// Valid implements console.Backend.
func (b consoleBackend) Valid(u console.User) bool {
	standing := b.handler.AuthState(u.Name)
	return standing.Proof == u.Proof && u.Proof != [32]byte{}
}

// Run implements console.Backend.
func (b consoleBackend) Run(
	u console.User, from net.Addr, node string, commands []byte, timeout time.Duration,
) ([]byte, error) {
	if transaction.IsForwarded(commands) {
		return nil, errors.New("only nodes may send this command")
	}
	if node == "" || node == string(b.cluster.ID()) {
		return b.runAs(context.Background(), u.Name, from, commands, within(timeout))
	}
	return b.cluster.Forward(node, u.Name, commands, timeout)
}

// May implements console.Backend.
func (b consoleBackend) May(u console.User, args [][]byte) bool { return b.handler.May(u.Name, args) }
