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

// master is a connection to a Redis.
type master struct {
	net.Conn
	r *bufio.Reader
}

const (
	dialTimeout = 10 * time.Second
	// silence is after how long without a byte a master counts as gone. It sends a PING every ten seconds, or a newline while it prepares a snapshot.
	silence = 60 * time.Second
)

// refusal is an error that the Redis has answered.
type refusal string

func (r refusal) Error() string { return "the Redis answers: " + string(r) }

// dial opens a connection to an address, with TLS where the target asks for it.
func (s *Follower) dial(ctx context.Context, t *Target, address string) (net.Conn, error) {
	if !t.TLS {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	trust, err := s.trustOf(t)
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: trust}).DialContext(ctx, "tcp", address)
}

// connect connects to an address, and logs in as the target says.
func (s *Follower) connect(ctx context.Context, t *Target, address string) (*master, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := s.dial(ctx, t, address)
	if err != nil {
		return nil, err
	}
	m := &master{conn, bufio.NewReaderSize(conn, 64<<10)}
	if err := m.within(ctx, func() error { return m.login(t) }); err != nil {
		_ = conn.Close() // the first error is the one to tell
		return nil, err
	}
	return m, nil
}

// within runs an exchange, and closes the connection when the context ends first.
func (m *master) within(ctx context.Context, exchange func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = m.Close() })
	err := exchange()
	if !stop() {
		return ctx.Err()
	}
	return err
}

func (m *master) login(t *Target) error {
	if t.Password != "" {
		auth := []string{"AUTH", t.Password}
		if t.User != "" {
			auth = []string{"AUTH", t.User, t.Password}
		}
		if _, err := m.ask(auth...); err != nil {
			return err
		}
	}
	_, err := m.ask("PING")
	return err
}

func request(words ...string) []byte {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, w := range words {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b
}

// ask sends a command and returns the first line of its reply.
func (m *master) ask(words ...string) (string, error) {
	if err := m.SetDeadline(time.Now().Add(silence)); err != nil {
		return "", err
	}
	if _, err := m.Write(request(words...)); err != nil {
		return "", err
	}
	return m.line()
}

// line is the next line that is not empty: those are signs of life.
func (m *master) line() (string, error) {
	for {
		if err := m.SetReadDeadline(time.Now().Add(silence)); err != nil {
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

// bulk asks for a text.
func (m *master) bulk(words ...string) (string, error) {
	head, err := m.ask(words...)
	if err != nil {
		return "", err
	}
	n, err := strconv.Atoi(strings.TrimPrefix(head, "$"))
	if err != nil || head[0] != '$' || n < 0 || n > 16<<20 {
		return "", fmt.Errorf("%s is answered with %.40q", words[0], head)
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

// synced is what a master answers to PSYNC.
type synced struct {
	full   bool
	replID string // empty: it is as it was
	offset int64  // of a full one: where the stream begins
}

// valkeyVersion is the newest Valkey whose snapshots are read. Valkey sends deadlines of fields only to a replica that
// names a version.
const valkeyVersion = "9.1.0"

// sync asks for the stream behind an offset, or for all. It announces no port: a Sentinel would take the node for one
// of its replicas, send clients to it, and reconfigure it after the move.
func (m *master) sync(replID string, offset int64) (s synced, err error) {
	for _, words := range [][]string{
		{"REPLCONF", "capa", "eof", "capa", "psync2"}, {"REPLCONF", "version", valkeyVersion},
	} {
		var refused refusal
		if _, err := m.ask(words...); err != nil && !errors.As(err, &refused) { // an older one does not know it
			return s, err
		}
	}
	from := strconv.FormatInt(offset+1, 10)
	if replID == "" {
		replID, from = "?", "-1"
	}
	answer, err := m.ask("PSYNC", replID, from)
	if err != nil {
		return s, err
	}
	words := strings.Fields(answer)
	switch {
	case len(words) == 3 && strings.EqualFold(words[0], "+FULLRESYNC"):
		s.full, s.replID = true, words[1]
		s.offset, err = strconv.ParseInt(words[2], 10, 64)
	case strings.EqualFold(words[0], "+CONTINUE"):
		if len(words) > 1 {
			s.replID = words[1]
		}
	default:
		err = fmt.Errorf("PSYNC is answered with %.60q", answer)
	}
	return s, err
}
