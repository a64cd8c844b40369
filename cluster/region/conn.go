package region

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/gob"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"
)

const (
	// heartbeat is the longest pause between responses, and silenceLimit how long a dialer waits for a byte.
	heartbeat, silenceLimit = time.Second, 4 * time.Second
	// firstHeartbeat is the longest pause before the first.
	firstHeartbeat = 100 * time.Millisecond
	// stallLimit is how long the other end may leave data unread.
	stallLimit = time.Minute
	// dialTimeout bounds connecting and the TLS handshake.
	dialTimeout = 3 * time.Second
)

// MinSecret is the shortest secret, in bytes. Anybody who reaches the port can test guesses offline.
const MinSecret = 24

var errSecret = errors.New("the regions have no region-secret in common")

// keyOf derives the key pair that every node with a secret uses for TLS.
func keyOf(secret string) ed25519.PrivateKey {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("kindred region link"))
	return ed25519.NewKeyFromSeed(mac.Sum(nil))
}

// tlsConfig returns the configuration of both ends: each proves that it has the key of a secret that the other knows.
func tlsConfig(secrets []string) (*tls.Config, error) {
	if len(secrets) == 0 {
		return nil, errors.New("region-secret is not set")
	}
	key, template := keyOf(secrets[0]), &x509.Certificate{SerialNumber: big.NewInt(1)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		ClientAuth:   tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		// The key is pinned, so there is no chain or name to verify.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			for _, secret := range secrets {
				if keyOf(secret).Public().(ed25519.PublicKey).Equal(state.PeerCertificates[0].PublicKey) {
					return nil
				}
			}
			return errSecret
		},
	}, err
}

// socket counts the bytes that it moves, and fails a write that makes no progress.
type socket struct {
	net.Conn
	moved   atomic.Int64
	opened  time.Time
	movedAt atomic.Int64 // the time from then until the latest bytes
}

func (s *socket) count(n int) {
	s.moved.Add(int64(n))
	s.movedAt.Store(int64(time.Since(s.opened)))
}

// idle returns for how long no byte has moved.
func (s *socket) idle() time.Duration { return time.Since(s.opened) - time.Duration(s.movedAt.Load()) }

func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.count(n)
	return n, err
}

func (s *socket) Write(b []byte) (int, error) {
	if err := s.SetWriteDeadline(time.Now().Add(stallLimit)); err != nil {
		return 0, err
	}
	n, err := s.Conn.Write(b)
	s.count(n)
	return n, err
}

// conn is an authenticated connection that receives messages of one type.
type conn[In any] struct {
	ctx      context.Context // ends with the connection
	close    context.CancelCauseFunc
	socket   *socket
	encoder  *gob.Encoder
	messages chan *In
}

// open makes the handshake as tls.Client or tls.Server. The connection lasts until it is closed or life ends.
func open[In any](
	life context.Context, raw net.Conn, secrets []string, side func(net.Conn, *tls.Config) *tls.Conn,
) (*conn[In], error) {
	c := &conn[In]{socket: &socket{Conn: raw, opened: time.Now()}, messages: make(chan *In)}
	c.ctx, c.close = context.WithCancelCause(life)
	context.AfterFunc(c.ctx, func() { raw.Close() })
	config, err := tlsConfig(secrets)
	secured := side(c.socket, config)
	if err == nil {
		ctx, cancel := context.WithTimeout(c.ctx, dialTimeout)
		defer cancel()
		err = secured.HandshakeContext(ctx)
	}
	if err != nil {
		c.close(err)
		return nil, explain(err)
	}
	c.encoder = gob.NewEncoder(secured)
	go c.read(gob.NewDecoder(secured))
	return c, nil
}

// explain names the cause of the alert that the other end sends for errSecret. Package tls exports no type for it.
func explain(err error) error {
	if strings.HasSuffix(err.Error(), "tls: bad certificate") {
		return errSecret
	}
	return err
}

func (c *conn[In]) read(decoder *gob.Decoder) {
	for c.ctx.Err() == nil {
		m := new(In)
		if err := decoder.Decode(m); err != nil {
			c.close(explain(err))
			return
		}
		select {
		case c.messages <- m:
		case <-c.ctx.Done():
		}
	}
}

var errSilent = errors.New("nothing has arrived")

// receive waits for the next message while bytes move at least once in a period.
func (c *conn[In]) receive(period time.Duration) (*In, error) {
	for left := period; left > 0; left = period - c.socket.idle() {
		select {
		case m := <-c.messages:
			return m, nil
		case <-c.ctx.Done():
			return nil, context.Cause(c.ctx)
		case <-time.After(left):
		}
	}
	return nil, fmt.Errorf("%w for %s", errSilent, c.socket.idle().Round(time.Second/10))
}

// next waits for the next message for as long as ctx lasts, which must end with the connection.
func (c *conn[In]) next(ctx context.Context) (*In, error) {
	select {
	case m := <-c.messages:
		return m, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// codec compresses the bodies of responses. It allocates its buffers on first use.
type codec struct {
	once    sync.Once
	encoder *zstd.Encoder
	decoder *zstd.Decoder
}

func (c *codec) init() {
	// The options are constant, so neither can fail.
	c.encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(pageBytes),
		zstd.WithEncoderConcurrency(2))
	c.decoder, _ = zstd.NewReader(nil, zstd.WithDecoderMaxMemory(4<<30))
}

func (c *codec) compress(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	c.once.Do(c.init)
	return c.encoder.EncodeAll(b, nil)
}

func (c *codec) decompress(b []byte) ([]byte, error) {
	if len(b) == 0 {
		return nil, nil
	}
	c.once.Do(c.init)
	return c.decoder.DecodeAll(b, nil)
}
