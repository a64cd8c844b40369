package replication

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net"
	"unicode/utf8"

	"github.com/kindredkv/kindred/resp/command"
)

// The state that nodes share, and that commands show.
type (
	Target   = command.FollowTarget
	Progress = command.FollowProgress
)

// tlsConfig returns the TLS configuration for one server of a target.
func (s *Follower) tlsConfig(t *Target, address string) (*tls.Config, error) {
	c, err := s.targetTLS(t)
	if err == nil && !t.NodeTLS {
		TrustServer(c, t.Address(), address)
	}
	return c, err
}

// TrustServer makes c verify the server at address, of a Redis that the user has named by the address named. Its
// certificate must have that host. A discovered server may instead have any that the user's own CA, c.RootCAs, has
// issued: Redis announces IP addresses, which certificates rarely name. A public one for its own host is not enough,
// since any client can publish a Sentinel hello.
func TrustServer(c *tls.Config, named, address string) {
	c.ServerName, _, _ = net.SplitHostPort(named) // no connection is made to a malformed one
	if c.InsecureSkipVerify || c.RootCAs == nil || address == named {
		return
	}
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		chain := state.PeerCertificates
		options := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range chain[1:] {
			options.Intermediates.AddCert(cert)
		}
		if _, err := chain[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
		}
		return nil
	}
}

// targetTLS returns the TLS configuration with the target's certificates.
func (s *Follower) targetTLS(t *Target) (*tls.Config, error) {
	if t.NodeTLS {
		return s.o.TLS(t.Host)
	}
	c := &tls.Config{InsecureSkipVerify: t.Insecure, MinVersion: tls.VersionTLS12}
	if t.CA != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM([]byte(t.CA)) {
			return nil, errors.New("the CA contains no certificate")
		}
	}
	if t.Cert != "" {
		cert, err := tls.X509KeyPair([]byte(t.Cert), []byte(t.Key))
		if err != nil {
			return nil, err
		}
		c.Certificates = []tls.Certificate{cert}
	}
	return c, nil
}

// storedTarget is the JSON form of a Target. The raw fields are set for credentials that are not valid UTF-8, which
// JSON cannot hold.
type storedTarget struct {
	Target
	RawUser, RawPassword []byte `json:",omitempty"`
}

func encodeTarget(t *Target) []byte {
	stored := storedTarget{Target: *t}
	if !utf8.ValidString(t.User) || !utf8.ValidString(t.Password) {
		stored.RawUser, stored.RawPassword = []byte(t.User), []byte(t.Password)
	}
	return encode(&stored)
}

// decodeTarget returns nil if text is not a target.
func decodeTarget(text []byte) *Target {
	var s storedTarget
	if json.Unmarshal(text, &s) != nil {
		return nil
	}
	s.User, s.Password = cmp.Or(string(s.RawUser), s.User), cmp.Or(string(s.RawPassword), s.Password)
	return &s.Target
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("follow: " + err.Error()) // there are only texts and numbers
	}
	return b
}
