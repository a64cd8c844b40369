package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/gomodule/redigo/redis"
)

// nodeRequest is a batch of commands for one node.
type nodeRequest struct {
	Node     string   `json:"node"`
	DB       int      `json:"db"`
	Commands [][]text `json:"commands"`
	// Timeout is in milliseconds. runTimeout is its default and its maximum.
	Timeout int `json:"timeout"`
}

func (a *nodeRequest) timeout() time.Duration {
	if a.Timeout <= 0 {
		return runTimeout
	}
	return min(time.Duration(a.Timeout)*time.Millisecond, runTimeout)
}

// text is a byte string that has one character per byte in JSON.
type text []byte

var errNoBytes = errors.New("a character is above U+00FF")

// UnmarshalJSON implements json.Unmarshaler.
func (t *text) UnmarshalJSON(b []byte) error {
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return err
	}
	*t = make(text, 0, utf8.RuneCountInString(s))
	for _, r := range s {
		if r > 0xff {
			return errNoBytes
		}
		*t = append(*t, byte(r))
	}
	return nil
}

const (
	// runTimeout limits a nodeRequest.
	runTimeout = 10 * time.Second
	// maxNodeRequests limits the node requests in one HTTP request.
	maxNodeRequests = 256
	// These limit concurrency, and with it the memory for replies. Further requests wait.
	maxConcurrentRequests     = 32
	maxConcurrentNodeRequests = 32
)

// run serves {asks: [{node, db, commands}]} with {answers: [{replies} or {error}]}.
func (c *Console) run(w http.ResponseWriter, r *http.Request, u User) {
	var body struct {
		Asks []nodeRequest `json:"asks"`
	}
	if !decode(w, r, &body) {
		return
	}
	if len(body.Asks) > maxNodeRequests {
		fail(w, http.StatusBadRequest, "the request is not understood")
		return
	}
	c.requests <- struct{}{}
	defer func() { <-c.requests }()
	answers := make([][]byte, len(body.Asks))
	var wg sync.WaitGroup
	var budget atomic.Int64
	budget.Store(MaxReplyBytes)
	for i := range body.Asks {
		wg.Go(func() {
			c.nodeRequests <- struct{}{}
			defer func() { <-c.nodeRequests }()
			answers[i] = c.runOnNode(u, addressOf(r), &body.Asks[i], &budget)
		})
	}
	wg.Wait()
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, `{"answers":[`) // fails only if the browser has disconnected
	for i, b := range answers {
		if i > 0 {
			_, _ = io.WriteString(w, ",")
		}
		_, _ = w.Write(b)
	}
	_, _ = io.WriteString(w, "]}")
}

// runOnNode runs one node request and returns the response as JSON. Its replies are charged to budget, which all node
// requests of an HTTP request share.
func (c *Console) runOnNode(u User, from net.Addr, a *nodeRequest, budget *atomic.Int64) []byte {
	var commands []byte
	extra := 0
	if a.DB != 0 {
		commands = AppendCommand(commands, [][]byte{[]byte("SELECT"), []byte(strconv.Itoa(a.DB))})
		extra = 1
	}
	for _, args := range a.Commands {
		if len(args) == 0 {
			return appendFailure(nil, errors.New("a command is empty"))
		}
		commands = AppendCommand(commands, args)
	}
	raw, err := c.Backend.Run(u, from, a.Node, commands, a.timeout())
	if err != nil {
		return appendFailure(nil, err)
	}
	if budget.Add(-int64(len(raw))) < 0 {
		return appendFailure(nil, errLong(MaxReplyBytes))
	}
	replies := newReplies(raw)
	out := append(make([]byte, 0, len(raw)+len(raw)/4), `{"replies":[`...)
	for i := range len(a.Commands) + extra {
		reply, err := replies.Receive()
		if refused := redis.Error(""); err != nil && !errors.As(err, &refused) {
			return appendFailure(nil, errors.New("the connection ended before the reply"))
		} else if err != nil {
			reply = refused
		}
		if i < extra {
			if err != nil {
				return appendFailure(nil, err)
			}
			continue
		}
		if i > extra {
			out = append(out, ',')
		}
		out = appendReply(out, reply)
	}
	return append(out, "]}"...)
}

// may serves {commands} with {may: [bool]}.
func (c *Console) may(w http.ResponseWriter, r *http.Request, u User) {
	var body struct {
		Commands [][]text `json:"commands"`
	}
	if !decode(w, r, &body) {
		return
	}
	out := make([]bool, len(body.Commands))
	for i, args := range body.Commands {
		out[i] = len(args) > 0 && c.Backend.May(u, plain(args))
	}
	respond(w, http.StatusOK, map[string][]bool{"may": out})
}

func plain(args []text) [][]byte {
	out := make([][]byte, len(args))
	for i, a := range args {
		out[i] = a
	}
	return out
}

// AppendCommand appends a command in RESP.
func AppendCommand[T ~[]byte](b []byte, args []T) []byte {
	b = fmt.Appendf(b, "*%d\r\n", len(args))
	for _, a := range args {
		b = fmt.Appendf(b, "$%d\r\n", len(a))
		b = append(append(b, a...), "\r\n"...)
	}
	return b
}

// ErrorOf returns the error in a RESP reply, or nil.
func ErrorOf(reply []byte) error {
	_, err := newReplies(reply).Receive()
	return err
}

// newReplies returns a parser for buffered replies.
func newReplies(raw []byte) redis.Conn {
	return redis.NewConn(bufferConn{Reader: bytes.NewReader(raw)}, 0, 0)
}

// bufferConn is a read-only connection over a buffer.
type bufferConn struct {
	net.Conn
	io.Reader
}

func (a bufferConn) Read(b []byte) (int, error)    { return a.Reader.Read(b) }
func (bufferConn) Close() error                    { return nil }
func (bufferConn) SetReadDeadline(time.Time) error { return nil }

func appendFailure(b []byte, err error) []byte {
	b = append(b, `{"error":`...)
	return append(appendText(b, err.Error()), '}')
}

// maxExact bounds the integers that JavaScript represents exactly.
const maxExact = 1 << 53

// appendReply appends a reply as JSON: a string, a number, null, an array or {error}. An integer that JavaScript would
// round becomes a string.
func appendReply(b []byte, reply any) []byte {
	switch v := reply.(type) {
	case nil:
		return append(b, "null"...)
	case int64:
		if v > -maxExact && v < maxExact {
			return strconv.AppendInt(b, v, 10)
		}
		return appendText(b, strconv.FormatInt(v, 10))
	case string:
		return appendText(b, v)
	case []byte:
		return appendText(b, v)
	case redis.Error:
		return appendFailure(b, v)
	case []any:
		b = append(b, '[')
		for i, item := range v {
			if i > 0 {
				b = append(b, ',')
			}
			b = appendReply(b, item)
		}
		return append(b, ']')
	}
	panic(fmt.Sprintf("console: a reply in RESP 2 is a %T", reply))
}

// appendText appends bytes as a JSON string, one character per byte.
func appendText[T string | []byte](b []byte, s T) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ' || c == 0x7f:
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		default:
			b = utf8.AppendRune(b, rune(c))
		}
	}
	return append(b, '"')
}
