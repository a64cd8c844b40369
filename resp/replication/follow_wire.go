package replication

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// sourceConn is a connection to a Redis.
type sourceConn struct {
	net.Conn
	r *bufio.Reader
}

const (
	dialTimeout = 10 * time.Second
	// idleTimeout is how long a master may send nothing. It sends a PING every ten seconds, or a newline while it
	// prepares a snapshot.
	idleTimeout = 60 * time.Second
)

// refusal is an error reply from the source.
type refusal string

func (r refusal) Error() string { return "the Redis answers: " + string(r) }

// dial opens a connection to an address, with TLS where the target asks for it.
func (s *Follower) dial(ctx context.Context, t *Target, address string) (net.Conn, error) {
	if !t.TLS {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	trust, err := s.tlsConfig(t, address)
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: trust}).DialContext(ctx, "tcp", address)
}

// connect connects to an address, and logs in as the target says.
func (s *Follower) connect(ctx context.Context, t *Target, address string) (*sourceConn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := s.dial(ctx, t, address)
	if err != nil {
		return nil, err
	}
	m := &sourceConn{conn, bufio.NewReaderSize(conn, 64<<10)}
	if err := m.within(ctx, func() error { return m.login(t) }); err != nil {
		_ = conn.Close() // report the first error
		return nil, err
	}
	return m, nil
}

// within runs an exchange, and closes the connection when the context ends first.
func (m *sourceConn) within(ctx context.Context, exchange func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = m.Close() })
	err := exchange()
	if !stop() {
		return ctx.Err()
	}
	return err
}

func (m *sourceConn) login(t *Target) error {
	if t.Password != "" {
		auth := []string{"AUTH", t.Password}
		if t.User != "" {
			auth = []string{"AUTH", t.User, t.Password}
		}
		if _, err := m.call(auth...); err != nil {
			return err
		}
	}
	_, err := m.call("PING")
	return err
}

func request(words ...string) []byte {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, w := range words {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b
}

// call sends a command and returns the first line of its reply.
func (m *sourceConn) call(words ...string) (string, error) {
	if err := m.SetDeadline(time.Now().Add(idleTimeout)); err != nil {
		return "", err
	}
	if _, err := m.Write(request(words...)); err != nil {
		return "", err
	}
	return m.line()
}

// line returns the next line, skipping empty keepalive lines.
func (m *sourceConn) line() (string, error) {
	for {
		if err := m.SetReadDeadline(time.Now().Add(idleTimeout)); err != nil {
			return "", err
		}
		line, err := m.r.ReadSlice('\n')
		if err != nil {
			return "", err
		}
		text := strings.TrimSpace(string(line))
		switch {
		case text == "":
		case text[0] == '-':
			return "", refusal(text[1:])
		default:
			return text, nil
		}
	}
}

// bulk sends a command and returns its bulk reply.
func (m *sourceConn) bulk(words ...string) (string, error) {
	head, err := m.call(words...)
	if err != nil {
		return "", err
	}
	n, err := strconv.Atoi(strings.TrimPrefix(head, "$"))
	if err != nil || head[0] != '$' || n < 0 || n > 16<<20 {
		return "", fmt.Errorf("unexpected reply to %s: %.40q", words[0], head)
	}
	text := make([]byte, n+2)
	for read := 0; read < len(text); {
		got, err := m.r.Read(text[read:])
		if err != nil {
			return "", err
		}
		read += got
	}
	return string(text[:n]), nil
}

// syncReply is a master's reply to PSYNC.
type syncReply struct {
	full   bool
	replID string // empty if unchanged
	offset int64  // of a full one: where the stream begins
}

// valkeyVersion is the newest Valkey whose snapshots are read. Valkey sends deadlines of fields only to a replica that
// names a version.
const valkeyVersion = "9.2.0"

// sync requests the stream after an offset, or a snapshot. It announces no port: a Sentinel would take the node for one
// of its replicas, send clients to it, and reconfigure it after the migration.
func (m *sourceConn) sync(replID string, offset int64) (s syncReply, err error) {
	for _, words := range [][]string{
		{"REPLCONF", "capa", "eof", "capa", "psync2"}, {"REPLCONF", "version", valkeyVersion},
	} {
		var refused refusal
		if _, err := m.call(words...); err != nil && !errors.As(err, &refused) { // an older one does not know it
			return s, err
		}
	}
	from := strconv.FormatInt(offset+1, 10)
	if replID == "" {
		replID, from = "?", "-1"
	}
	reply, err := m.call("PSYNC", replID, from)
	if err != nil {
		return s, err
	}
	words := strings.Fields(reply)
	switch {
	case len(words) == 3 && strings.EqualFold(words[0], "+FULLRESYNC"):
		s.full, s.replID = true, words[1]
		s.offset, err = strconv.ParseInt(words[2], 10, 64)
	case strings.EqualFold(words[0], "+CONTINUE"):
		if len(words) > 1 {
			s.replID = words[1]
		}
	default:
		err = fmt.Errorf("unexpected reply to PSYNC: %.60q", reply)
	}
	return s, err
}
