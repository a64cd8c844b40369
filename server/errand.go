package server

import (
	"errors"
	"net"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/server/console"
)

// comer is one end of a pipe, which is known by the address of the client behind it.
type comer struct {
	net.Conn
	from net.Addr
}

func (c comer) RemoteAddr() net.Addr { return c.from }

// converse has the client server serve a connection in memory, and returns what it replies to commands in RESP. So rules for users, limits and
// statistics are those of any client. begin may change the session first.
func (n *Node) converse(from net.Addr, commands []byte, timeout time.Duration, begin func(*frontend.Session)) ([]byte, error) {
	near, far := net.Pipe()
	defer near.Close()
	go n.clients.ServeAs(comer{far, from}, frontend.Single, begin)
	return console.Converse(near, commands, timeout)
}

var errNoUser = errors.New("there is no such user at this node")

// runAs runs commands of a user that has authenticated elsewhere.
func (n *Node) runAs(user string, from net.Addr, commands []byte, timeout time.Duration) ([]byte, error) {
	known := false
	replies, err := n.converse(from, commands, timeout, func(s *frontend.Session) {
		if known = n.handler.Assume(s, user); !known {
			s.Close = true
		}
		s.Update(func() { s.Name = "console" })
	})
	if err == nil && !known && len(replies) == 0 {
		return nil, errNoUser
	}
	return replies, err
}

// errand is cluster.Options'.
func (n *Node) errand(user string, commands []byte, timeout time.Duration) ([]byte, error) {
	if user == cluster.NodeUser {
		return n.handler.ServeNode(commands)
	}
	return n.runAs(user, &net.UnixAddr{Name: command.PeerAddress, Net: "pipe"}, commands, timeout)
}

// consoleBackend is the node as the console asks it.
type consoleBackend struct{ *Node }

// Login is console.Backend's: AUTH decides, so what is refused there is refused here, and noted in ACL LOG.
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
	replies, err := b.converse(from, first, loginPatience, nil)
	if err != nil {
		return console.User{}, err
	}
	if len(replies) > 0 && replies[0] == '-' {
		return console.User{}, console.ErrorOf(replies)
	}
	standing := b.handler.Standing(user)
	if first == nil && !standing.Open {
		return console.User{}, console.ErrPassword
	}
	return console.User{Name: user, Open: standing.Open, Proof: standing.Proof}, nil
}

// loginPatience is how long AUTH may take.
const loginPatience = 10 * time.Second

// Holds is console.Backend's.
func (b consoleBackend) Holds(u console.User) bool {
	standing := b.handler.Standing(u.Name)
	return standing.Proof == u.Proof && u.Proof != [32]byte{}
}

// Run is console.Backend's.
func (b consoleBackend) Run(u console.User, from net.Addr, node string, commands []byte, timeout time.Duration) ([]byte, error) {
	if node == "" || node == string(b.cluster.ID()) {
		return b.runAs(u.Name, from, commands, timeout)
	}
	return b.cluster.Errand(node, u.Name, commands, timeout)
}

// May is console.Backend's.
func (b consoleBackend) May(u console.User, args [][]byte) bool { return b.handler.May(u.Name, args) }
