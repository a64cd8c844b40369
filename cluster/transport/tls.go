package transport

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"time"

	"github.com/kindredkv/kindred/internal/tlsstream"
)

// Nodes that share a secret switch to TLS 1.3 after the handshake. No certificates need managing: each process
// generates an anonymous one, and both ends then prove that they know the secret, using keying material exported from
// this TLS session (RFC 5705, RFC 9266). A man in the middle has two sessions, so it cannot forward a proof.
// Certificates that the operator configures are checked in addition.
//
// Without a secret, peers are on loopback only and do not encrypt. Nor do nodes of earlier versions; the handshake's
// proofs cover the versions, which prevents a downgrade attack.

// Labels for the exported key and the proofs.
const (
	tlsExporterLabel = "EXPORTER-kindred-peer"
	tlsDialerLabel   = "kindred sealed peer: dialer"
	tlsAcceptorLabel = "kindred sealed peer: acceptor"
)

// identity generates an anonymous self-signed certificate.
func identity() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<33, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// tlsConn is a TLS connection between nodes. One goroutine reads, and one at a time writes.
type tlsConn struct {
	net.Conn
	stream      *tlsstream.Stream
	quick       quickSender // nil if the connection is not a socket
	nonblocking bool        // writes must not block
}

// usesTLS reports whether connections with a peer of this version use TLS.
func (t *Transport) usesTLS(version uint8) bool {
	return version >= Version20 && len(t.options.Secret) > 0
}

// startTLS upgrades an authenticated connection to TLS. roundTrip is that of the exchange of proofs.
func (t *Transport) startTLS(conn net.Conn, dialed bool, roundTrip time.Duration) (net.Conn, error) {
	timeout := allowFor(roundTrip, t.options.HandshakeTimeout)
	s, err := t.tlsHandshake(conn, dialed, timeout)
	if err != nil {
		return nil, fmt.Errorf("TLS with a peer: %w", err)
	}
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if err := s.prove(t.options.secrets(), dialed); err != nil {
		return nil, err
	}
	return s, conn.SetDeadline(time.Time{})
}

// tlsHandshake performs the TLS handshake, which does not prove knowledge of the secret.
func (t *Transport) tlsHandshake(conn net.Conn, dialed bool, timeout time.Duration) (*tlsConn, error) {
	own, trusted := t.certificate()
	config := &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, SessionTicketsDisabled: true,
		DynamicRecordSizingDisabled: true,
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // nodes have no host names to verify
		VerifyConnection: func(state tls.ConnectionState) error {
			return verify(state.PeerCertificates, trusted)
		},
	}
	var stream *tlsstream.Stream
	var err error
	if dialed {
		stream, err = tlsstream.ClientHandshake(conn, config, timeout)
	} else {
		stream, err = tlsstream.Handshake(conn, nil, config, timeout)
	}
	if err != nil {
		return nil, err
	}
	stream.MaxKeptBuffer = keptBuffer
	s := &tlsConn{Conn: conn, stream: stream}
	stream.Use(s)
	return s, nil
}

// certificate returns this node's certificate and the roots for peers' certificates. Nil roots accept any.
func (t *Transport) certificate() (own tls.Certificate, trusted *x509.CertPool) {
	if t.options.Certificate == nil {
		return t.identity, nil
	}
	return t.options.Certificate()
}

// verify checks a peer's certificate, if there are trusted roots.
func verify(chain []*x509.Certificate, trusted *x509.CertPool) error {
	if trusted == nil {
		return nil
	}
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: trusted, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}

// prove exchanges proofs of the secret. The dialer goes first, so that one without the secret gets nothing to test
// guesses against.
func (s *tlsConn) prove(known secrets, dialed bool) error {
	key, err := s.stream.Key(tlsExporterLabel)
	if err != nil {
		return err
	}
	proof := func(secret []byte, label string) []byte {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(label))
		mac.Write(key)
		return mac.Sum(nil)
	}
	ours, theirs := tlsAcceptorLabel, tlsDialerLabel
	if dialed {
		ours, theirs = theirs, ours
		if _, err := s.Write(proof(known.own, ours)); err != nil {
			return err
		}
	}
	got := make([]byte, sha256.Size)
	if _, err := io.ReadFull(s, got); err != nil {
		return err
	}
	if !known.accepts(got, func(secret []byte) []byte { return proof(secret, theirs) }) {
		return refusal{reason: reasonSecret}
	}
	if !dialed {
		_, err = s.Write(proof(known.own, ours))
	}
	return err
}

// Read implements net.Conn.
func (s *tlsConn) Read(b []byte) (int, error) { return s.stream.Read(b) }

// Write implements net.Conn. After an error, the stream's InFlight is how many bytes beyond n may have arrived.
func (s *tlsConn) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var took int
		took, err = s.stream.Write(b[n:])
		n += took
	}
	return n, err
}

// send writes as much of b as the socket accepts without blocking.
func (s *tlsConn) send(b []byte) (int, error) {
	s.nonblocking = true
	defer func() { s.nonblocking = false }()
	n, err := s.Write(b[:min(len(b), writePiece)])
	if errors.Is(err, tlsstream.ErrAgain) {
		err = nil
	}
	return n, err
}

// Receive and Send carry the stream's encrypted bytes.
func (s *tlsConn) Receive(b []byte) (int, error) { return s.Conn.Read(b) }

// Send blocks unless nonblocking is set.
func (s *tlsConn) Send(b []byte) (int, error) {
	if !s.nonblocking {
		return s.Conn.Write(b)
	}
	n, err := s.quick.send(b)
	if n < len(b) && err == nil {
		err = tlsstream.ErrAgain
	}
	return n, err
}
