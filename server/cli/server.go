package cli

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/server/archive"
)

// Server holds the flags that select the contact node and how to connect to it.
type Server struct {
	Server string `short:"s" default:"127.0.0.1:6379" env:"KINDRED_SERVER" placeholder:"HOST:PORT" help:"The node to contact (${default}); the host or the port alone is enough."`
	ClientFlags

	origin *archive.Origin // see pin
}

// connect completes the contact node's address and connects to it.
func (s *Server) connect() (*client, error) {
	s.Server = address(s.Server, s.Host, s.Port)
	return s.connectTo(s.Server)
}

// discover connects to the contact node and lists the cluster's members.
func (s *Server) discover() (first *client, members []member, err error) {
	if first, err = s.connect(); err != nil {
		return nil, nil, err
	}
	if members, err = first.members(); err != nil {
		first.close()
		return nil, nil, err
	}
	return first, members, nil
}

// ClientFlags are the connection and output flags.
type ClientFlags struct {
	Host     string        `placeholder:"HOST" help:"The node's host; -h HOST is the same."`
	Port     int           `short:"p" placeholder:"PORT" help:"Its client port."`
	Password string        `short:"a" placeholder:"PASSWORD" help:"Client password. It is visible in the process list: prefer KINDRED_AUTH or REDISCLI_AUTH."`
	User     string        `env:"KINDRED_USER" placeholder:"USER" help:"ACL user; default: the default user."`
	TLS      bool          `name:"tls" env:"KINDRED_TLS" help:"Connect with TLS."`
	CACert   string        `name:"cacert" env:"KINDRED_CACERT" placeholder:"FILE" help:"CA certificates for verifying the node; default: the system's."`
	Cert     string        `env:"KINDRED_CERT" placeholder:"FILE" help:"Client certificate for the node."`
	Key      string        `env:"KINDRED_KEY" placeholder:"FILE" help:"Its key."`
	Insecure bool          `help:"Trust any certificate of the node."`
	Timeout  time.Duration `short:"t" default:"5s" help:"How long to wait for a node."`
	Output   string        `short:"o" enum:"table,json" default:"table" help:"table for people, json for machines."`
}

// password returns the password from the flag, or else from the environment.
func (a *ClientFlags) password() string {
	if a.Password != "" {
		return a.Password
	}
	return cmp.Or(os.Getenv("KINDRED_AUTH"), os.Getenv("REDISCLI_AUTH"))
}

// tlsConfig builds the TLS configuration from the flags.
func (a *ClientFlags) tlsConfig() (*tls.Config, error) {
	out := &tls.Config{InsecureSkipVerify: a.Insecure}
	if a.CACert != "" {
		text, err := os.ReadFile(a.CACert)
		if err != nil {
			return nil, err
		}
		out.RootCAs = x509.NewCertPool()
		if !out.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s has no certificate", a.CACert)
		}
	}
	if a.Cert != "" {
		cert, err := tls.LoadX509KeyPair(a.Cert, a.Key)
		if err != nil {
			return nil, err
		}
		out.Certificates = []tls.Certificate{cert}
	}
	return out, nil
}

func (a *ClientFlags) connectTo(address string) (*client, error) {
	if a.Timeout <= 0 {
		return nil, errors.New("the timeout must be positive")
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, fmt.Errorf("%s is not HOST:PORT", address)
	}
	open, err := a.dialer(nil)
	if err != nil {
		return nil, err
	}
	c, err := a.dial(open, address, a.password())
	if err != nil {
		return nil, explain(address, err)
	}
	return c, nil
}

// steadyConn applies the write timeout to each part of a long command, instead of to all of it.
type steadyConn struct {
	net.Conn
	timeout time.Duration
}

func (c *steadyConn) Write(b []byte) (n int, err error) {
	for part := range slices.Chunk(b, 64<<10) {
		if c.timeout > 0 {
			if err := c.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
				return n, err
			}
		}
		written, err := c.Conn.Write(part)
		if n += written; err != nil {
			return n, err
		}
	}
	return n, nil
}

// dialFunc opens a connection, with or without TLS.
type dialFunc func(network, address string) (net.Conn, error)

// dialer returns how to connect. adjust, unless it is nil, may change the TLS configuration.
func (a *ClientFlags) dialer(adjust func(*tls.Config)) (dialFunc, error) {
	dialer := &net.Dialer{Timeout: a.Timeout}
	if !a.TLS {
		return dialer.Dial, nil
	}
	trust, err := a.tlsConfig()
	if err != nil {
		return nil, err
	}
	if adjust != nil {
		adjust(trust)
	}
	return (&tls.Dialer{NetDialer: dialer, Config: trust}).Dial, nil
}

// dial connects to a server and logs in.
func (a *ClientFlags) dial(open dialFunc, address, password string) (*client, error) {
	options := []redis.DialOption{
		redis.DialConnectTimeout(a.Timeout), redis.DialReadTimeout(a.Timeout), redis.DialWriteTimeout(a.Timeout),
		redis.DialUsername(a.User), redis.DialPassword(password),
		redis.DialNetDial(func(network, address string) (net.Conn, error) {
			conn, err := open(network, address)
			return &steadyConn{conn, a.Timeout}, err
		}),
	}
	conn, err := redis.Dial("tcp", address, options...)
	if err != nil {
		return nil, err
	}
	return &client{conn: conn, address: address}, nil
}
