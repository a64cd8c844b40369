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

// ask is what a page wants of one node.
type ask struct {
	Node     string   `json:"node"`
	DB       int      `json:"db"`
	Commands [][]text `json:"commands"`
	// Timeout is in milliseconds; 0: runPatience, which also bounds it.
	Timeout int `json:"timeout"`
}

func (a *ask) patience() time.Duration {
	if a.Timeout <= 0 {
		return runPatience
	}
	return min(time.Duration(a.Timeout)*time.Millisecond, runPatience)
}

// text is bytes, of which each is a character in JSON.
type text []byte

var errNoBytes = errors.New("a character is no byte")

// UnmarshalJSON is json.Unmarshaler's.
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
	// runPatience is how long a node may take for what a page asks.
	runPatience = 10 * time.Second
	// mostAsks bounds how many nodes are asked by one request.
	mostAsks = 256
	// requestsAtOnce and asksAtOnce bound the replies that are in memory. What is beyond them waits.
	requestsAtOnce = 32
	asksAtOnce     = 32
)

// run serves {asks: [{node, db, commands}]} with {answers: [{replies} or {error}]}.
func (c *Console) run(w http.ResponseWriter, r *http.Request, u User) {
	var wanted struct {
		Asks []ask `json:"asks"`
	}
	if !decode(w, r, &wanted) {
		return
	}
	if len(wanted.Asks) > mostAsks {
		fail(w, http.StatusBadRequest, "the request is not understood")
		return
	}
	c.requests <- struct{}{}
	defer func() { <-c.requests }()
	answers := make([][]byte, len(wanted.Asks))
	var asking sync.WaitGroup
	var room atomic.Int64
	room.Store(longestReplies)
	for i := range wanted.Asks {
		asking.Go(func() {
			c.asks <- struct{}{}
			defer func() { <-c.asks }()
			answers[i] = c.ask(u, addressOf(r), &wanted.Asks[i], &room)
		})
	}
	asking.Wait()
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, `{"answers":[`) // a browser that is gone needs no answer
	for i, b := range answers {
		if i > 0 {
			_, _ = io.WriteString(w, ",")
		}
		_, _ = w.Write(b)
	}
	_, _ = io.WriteString(w, "]}")
}

// ask is the answer of one node, as JSON. Its replies take of the room that all of a request have.
func (c *Console) ask(u User, from net.Addr, a *ask, room *atomic.Int64) []byte {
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
	raw, err := c.Backend.Run(u, from, a.Node, commands, a.patience())
	if err != nil {
		return appendFailure(nil, err)
	}
	if room.Add(-int64(len(raw))) < 0 {
		return appendFailure(nil, errLong)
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
	var wanted struct {
		Commands [][]text `json:"commands"`
	}
	if !decode(w, r, &wanted) {
		return
	}
	out := make([]bool, len(wanted.Commands))
	for i, args := range wanted.Commands {
		out[i] = len(args) > 0 && c.Backend.May(u, plain(args))
	}
	answer(w, http.StatusOK, map[string][]bool{"may": out})
}

func plain(args []text) [][]byte {
	out := make([][]byte, len(args))
	for i, a := range args {
		out[i] = a
	}
	return out
}

// AppendCommand appends a command as clients send it.
func AppendCommand[T ~[]byte](b []byte, args []T) []byte {
	b = fmt.Appendf(b, "*%d\r\n", len(args))
	for _, a := range args {
		b = fmt.Appendf(b, "$%d\r\n", len(a))
		b = append(append(b, a...), "\r\n"...)
	}
	return b
}

// ErrorOf is the error that a reply is; nil when it is none.
func ErrorOf(reply []byte) error {
	_, err := newReplies(reply).Receive()
	return err
}

// newReplies reads replies that have arrived.
func newReplies(raw []byte) redis.Conn {
	return redis.NewConn(arrived{Reader: bytes.NewReader(raw)}, 0, 0)
}

// arrived is a connection that has brought all it will.
type arrived struct {
	net.Conn
	io.Reader
}

func (a arrived) Read(b []byte) (int, error)    { return a.Reader.Read(b) }
func (arrived) Close() error                    { return nil }
func (arrived) SetReadDeadline(time.Time) error { return nil }

func appendFailure(b []byte, err error) []byte {
	b = append(b, `{"error":`...)
	return append(appendText(b, err.Error()), '}')
}

// exact bounds the integers that JavaScript has without rounding.
const exact = 1 << 53

// appendReply appends a reply as JSON: a text, a number, null, an array, or {error}. An integer that JavaScript would round is a text.
func appendReply(b []byte, reply any) []byte {
	switch v := reply.(type) {
	case nil:
		return append(b, "null"...)
	case int64:
		if v > -exact && v < exact {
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

// appendText appends bytes as a text of JSON, each as one character.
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
