package demo

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/server/console"
)

// backend is the demo's console.Backend. It reaches the nodes through their client ports.
type backend struct {
	nodes []*node
	used  func() // called after a login link is used

	mu   sync.Mutex // guards once
	once string     // the current one-time password
}

// link generates a new one-time password.
func (b *backend) link() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.once = rand.Text()
	return b.once
}

var errUsed = errors.New("this link was already used: open the latest one in the terminal")

// Login implements console.Backend.
func (b *backend) Login(_ net.Addr, _, password string) (console.User, error) {
	b.mu.Lock()
	good := b.once != "" && subtle.ConstantTimeCompare([]byte(password), []byte(b.once)) == 1
	if good {
		b.once = ""
	}
	b.mu.Unlock()
	if !good {
		return console.User{}, errUsed
	}
	b.used()
	return console.User{Name: "demo"}, nil
}

// Valid implements console.Backend.
func (*backend) Valid(console.User) bool { return true }

// May implements console.Backend.
func (*backend) May(console.User, [][]byte) bool { return true }

var errNoNode = errors.New("no node is up: bring one back")

// Run implements console.Backend. The default node is the first one that is serving.
func (b *backend) Run(_ console.User, _ net.Addr, id string, commands []byte, timeout time.Duration) ([]byte, error) {
	at := slices.IndexFunc(b.nodes, func(n *node) bool {
		return n.identity() == id ||
			(id == "" && n.condition() == serving)
	})
	if at < 0 {
		return nil, errNoNode
	}
	c, err := net.DialTimeout("tcp", b.nodes[at].address(), timeout)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // everything was read
	return console.RoundTrip(c, commands, timeout)
}
