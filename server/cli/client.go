package cli

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// client is a connection to a node. It is not safe for concurrent use.
type client struct {
	conn    redis.Conn
	address string
}

func (c *client) close() { _ = c.conn.Close() } // no command is in flight

// do runs a command. Errors name the node.
func (c *client) do(command string, args ...any) (any, error) {
	reply, err := c.conn.Do(command, args...)
	if err != nil {
		return nil, explain(c.address, err)
	}
	return reply, nil
}

// scan runs a command and scans its map reply into a struct.
func (c *client) scan(into any, command string, args ...any) error {
	reply, err := redis.Values(c.do(command, args...))
	if err == nil {
		err = redis.ScanStruct(reply, into)
	}
	if err != nil && !errors.As(err, new(nodeError)) {
		return explain(c.address, fmt.Errorf("%s: not understood: %w", command, err))
	}
	return err
}

// info returns the fields of INFO.
func (c *client) info(sections ...any) (map[string]string, error) {
	text, err := redis.String(c.do("INFO", sections...))
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), ":"); ok {
			out[name] = value
		}
	}
	return out, nil
}

// errClosedByNode is how explain reports io.EOF.
var errClosedByNode = errors.New("the node closed the connection: if its port uses TLS, use --tls")

// errLate is how explain reports a timeout.
var errLate = errors.New("no answer in time, see -t")

// nodeError is an error of one node.
type nodeError struct {
	address string
	cause   error
}

func (e nodeError) Error() string { return e.address + ": " + e.cause.Error() }
func (e nodeError) Unwrap() error { return e.cause }

// explain wraps an error with the node's address, and rewords common ones as advice.
func explain(address string, err error) error {
	if errors.As(err, new(nodeError)) {
		return err
	}
	var timeout net.Error
	var op *net.OpError
	switch text := err.Error(); {
	case strings.HasPrefix(text, "NOAUTH"):
		err = errors.New("the node asks for a password: set KINDRED_AUTH, or use -a")
	case strings.HasPrefix(text, "ERR AUTH <password> called without any password"),
		strings.HasPrefix(text, "ERR Client sent AUTH"):
		err = errors.New("the node has no password, and one was given")
	case strings.HasPrefix(text, "DENIED") && strings.Contains(text, "protected mode"):
		err = errors.New("the node is in protected mode, and serves only its own machine until it has a password")
	case strings.HasPrefix(text, "WRONGPASS"):
		err = errors.New("the user or the password is wrong")
	case strings.HasPrefix(text, "redigo: ") && strings.Contains(text, "possible server error"):
		// redigo's protocol errors have no type
		err = errors.New("the server does not speak RESP: is this the client port?")
	case errors.Is(err, io.EOF):
		err = errClosedByNode
	case errors.As(err, &timeout) && timeout.Timeout():
		err = errLate
	case errors.As(err, &op):
		err = op.Err
	}
	return nodeError{address, err}
}

// unknown reports whether err is an "unknown command" reply.
func unknown(err error) bool {
	var e redis.Error
	return errors.As(err, &e) && strings.HasPrefix(string(e), "ERR unknown command")
}
