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

// Nodes that share a secret speak TLS 1.3 behind the handshake. There need be no certificate to manage: each process makes one for itself, which says nothing, and then
// both ends prove that they know the secret, over what only the two ends of this very TLS connection know (RFC 5705, RFC 9266). A process in the middle has two
// connections, and can pass no proof on. Certificates of the operator are checked besides.
//
// Without a secret peers are on loopback only, and speak in the clear. So do nodes of earlier versions; the handshake's proofs cover the versions, so nobody in the middle can
// have two nodes take each other for such.

// Labels of what is proven.
const (
	sealLabel         = "EXPORTER-kindred-peer"
	sealDialerLabel   = "kindred sealed peer: dialer"
	sealAcceptorLabel = "kindred sealed peer: acceptor"
)

// identity makes a certificate that says nothing.
func identity() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<33, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// sealed is a connection between nodes that speak TLS. One goroutine reads, and one at a time writes.
type sealed struct {
	net.Conn
	stream *tlsstream.Stream
	from   io.Reader // the connection
	quick  *sender   // nil when the connection is no socket
	now    bool      // a write is not to wait
}

// seals reports whether a connection with a peer that speaks a version is to be sealed.
func (t *Transport) seals(version uint8) bool {
	return version >= Version20 && len(t.options.Secret) > 0
}

// seal has an authenticated connection speak TLS.
func (t *Transport) seal(conn net.Conn, dialed bool) (net.Conn, error) {
	s, err := t.open(conn, dialed)
	if err != nil {
		return nil, fmt.Errorf("TLS with a peer: %w", err)
	}
	if err := conn.SetDeadline(time.Now().Add(t.options.HandshakeTimeout)); err != nil {
		return nil, err
	}
	if err := s.prove(t.options.Secret, dialed); err != nil {
		return nil, err
	}
	return s, conn.SetDeadline(time.Time{})
}

// open does the handshake of TLS, which proves nothing.
func (t *Transport) open(conn net.Conn, dialed bool) (*sealed, error) {
	own, trusted := t.certificate()
	config := &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, // by names, for nodes have none
		VerifyConnection:   func(state tls.ConnectionState) error { return verify(state.PeerCertificates, trusted) },
	}
	var stream *tlsstream.Stream
	var err error
	if dialed {
		stream, err = tlsstream.Begin(conn, config, t.options.HandshakeTimeout)
	} else {
		stream, err = tlsstream.Handshake(conn, nil, config, t.options.HandshakeTimeout)
	}
	if err != nil {
		return nil, err
	}
	stream.Outline = keptBuffer
	s := &sealed{Conn: conn, stream: stream, from: receiverOf(conn), quick: newSender(conn)}
	stream.Use(s)
	return s, nil
}

// certificate is what this node shows to peers, and those by which theirs are trusted; nil: they need none.
func (t *Transport) certificate() (own tls.Certificate, trusted *x509.CertPool) {
	if t.options.Certificate == nil {
		return t.identity, nil
	}
	return t.options.Certificate()
}

// verify checks the certificate of a peer, if it needs any.
func verify(chain []*x509.Certificate, trusted *x509.CertPool) error {
	if trusted == nil {
		return nil
	}
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: trusted, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}

// prove proves the secret to the other end, and has it prove that too. The dialer does so first: a stranger gets nothing to test guesses on.
func (s *sealed) prove(secret []byte, dialed bool) error {
	key, err := s.stream.Key(sealLabel)
	if err != nil {
		return err
	}
	proof := func(label string) []byte {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(label))
		mac.Write(key)
		return mac.Sum(nil)
	}
	own, other := proof(sealAcceptorLabel), proof(sealDialerLabel)
	if dialed {
		own, other = other, own
		if _, err := s.Write(own); err != nil {
			return err
		}
	}
	got := make([]byte, sha256.Size)
	if _, err := io.ReadFull(s, got); err != nil {
		return err
	}
	if !hmac.Equal(got, other) {
		return refusal{reason: reasonSecret}
	}
	if !dialed {
		_, err = s.Write(own)
	}
	return err
}

// Read is net.Conn's.
func (s *sealed) Read(b []byte) (int, error) { return s.stream.Read(b) }

// Write is net.Conn's. After an error Owed says how much more than it took may have arrived.
func (s *sealed) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var took int
		took, err = s.stream.Write(b[n:])
		n += took
	}
	return n, err
}

// send writes as much of b as the socket takes now.
func (s *sealed) send(b []byte) (int, error) {
	s.now = true
	defer func() { s.now = false }()
	n, err := s.Write(b[:min(len(b), writePiece)])
	if errors.Is(err, tlsstream.ErrAgain) {
		err = nil
	}
	return n, err
}

// Receive and Send move the bytes of the stream.
func (s *sealed) Receive(b []byte) (int, error) { return s.from.Read(b) }

// Send waits, unless now is set.
func (s *sealed) Send(b []byte) (int, error) {
	if !s.now {
		return s.Conn.Write(b)
	}
	n, err := s.quick.send(b)
	if n < len(b) && err == nil {
		err = tlsstream.ErrAgain
	}
	return n, err
}
