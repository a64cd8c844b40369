package cli

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Server is the node that a command asks, and how.
type Server struct {
	Server string `short:"s" default:"127.0.0.1:6379" env:"KINDRED_SERVER" placeholder:"HOST:PORT" help:"The node to ask (${default}); one of both is enough."`
	Asking
}

// connect connects to the node that the command asks, and completes its address.
func (s *Server) connect() (*client, error) {
	s.Server = address(s.Server, s.Host, s.Port)
	return s.connectTo(s.Server)
}

// meet connects to the node that the command asks, and has it name all nodes.
func (s *Server) meet() (first *client, members []member, err error) {
	if first, err = s.connect(); err != nil {
		return nil, nil, err
	}
	if members, err = first.members(); err != nil {
		first.close()
		return nil, nil, err
	}
	return first, members, nil
}

// Asking is how nodes are asked, and how the answer is shown.
type Asking struct {
	Host     string        `placeholder:"HOST" help:"The host of the node to ask; -h HOST is the same."`
	Port     int           `short:"p" placeholder:"PORT" help:"Its client port."`
	Password string        `short:"a" placeholder:"PASSWORD" help:"Password of clients. Others can see it in the list of processes: better set KINDRED_AUTH or REDISCLI_AUTH."`
	User     string        `env:"KINDRED_USER" placeholder:"USER" help:"User that the password is of, else the default one."`
	TLS      bool          `name:"tls" env:"KINDRED_TLS" help:"Speak TLS, as at tls-port."`
	CACert   string        `name:"cacert" env:"KINDRED_CACERT" placeholder:"FILE" help:"Certificates that the node's is trusted by, else those of the system."`
	Cert     string        `env:"KINDRED_CERT" placeholder:"FILE" help:"Certificate to show to the node."`
	Key      string        `env:"KINDRED_KEY" placeholder:"FILE" help:"Its key."`
	Insecure bool          `help:"Trust any certificate of the node."`
	Timeout  time.Duration `short:"t" default:"5s" help:"How long to wait for a node."`
	Output   string        `short:"o" enum:"table,json" default:"table" help:"table for people, json for machines."`
}

// password is what the flag gives, or the first that the environment has.
func (a *Asking) password() string {
	if a.Password != "" {
		return a.Password
	}
	return cmp.Or(os.Getenv("KINDRED_AUTH"), os.Getenv("REDISCLI_AUTH"))
}

// trust is what TLS is spoken by.
func (a *Asking) trust() (*tls.Config, error) {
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

func (a *Asking) connectTo(address string) (*client, error) {
	if a.Timeout <= 0 {
		return nil, errors.New("the timeout must be positive")
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, fmt.Errorf("%s is no HOST:PORT", address)
	}
	open, err := a.dialer()
	if err != nil {
		return nil, err
	}
	c, err := a.dial(open, address, a.password())
	if err != nil {
		return nil, explain(address, err)
	}
	return c, nil
}

// dialFunc opens a connection, with or without TLS.
type dialFunc func(network, address string) (net.Conn, error)

func (a *Asking) dialer() (dialFunc, error) {
	dialer := &net.Dialer{Timeout: a.Timeout}
	if !a.TLS {
		return dialer.Dial, nil
	}
	trust, err := a.trust()
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{NetDialer: dialer, Config: trust}).Dial, nil
}

// dial connects to a server and logs in.
func (a *Asking) dial(open dialFunc, address, password string) (*client, error) {
	options := []redis.DialOption{
		redis.DialConnectTimeout(a.Timeout), redis.DialReadTimeout(a.Timeout), redis.DialWriteTimeout(a.Timeout),
		redis.DialUsername(a.User), redis.DialPassword(password),
	}
	c := &client{address: address}
	options = append(options, redis.DialNetDial(func(network, address string) (_ net.Conn, err error) {
		c.raw, err = open(network, address)
		return c.raw, err
	}))
	var err error
	if c.conn, err = redis.Dial("tcp", address, options...); err != nil {
		return nil, err
	}
	return c, nil
}
