package pipeline

import (
	"bytes"
	"context"
	"errors"
	"strconv"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Inner is a client that the node is itself. It may do everything, by the commands' own names, and sees the database of
// marks. It is for one goroutine.
type Inner struct {
	h *Handler
	s *frontend.Session
}

// NewInner returns a client that MONITOR shows by a name.
func (h *Handler) NewInner(name string) *Inner { return &Inner{h, h.InnerSession(name)} }

// Replay has the client's writes treat nothing as expired, as a replica treats those of its master.
func (i *Inner) Replay() { i.s.Replay = true }

// Select has the next commands be for a database.
func (i *Inner) Select(db uint8) { i.s.DB = db }

// Run runs commands, and returns their replies in RESP2. They are valid until the next run.
func (i *Inner) Run(batch [][][]byte) []byte {
	i.s.Out.Buf = i.s.Out.Buf[:0]
	done := make(chan struct{})
	if !i.h.Serve(i.s, batch, func() { close(done) }) {
		<-done
	}
	return i.s.Out.Buf
}

const scanCount = "1000"

// Scan visits the names of all keys of a database, some at a time, and stops at the first error.
func (i *Inner) Scan(ctx context.Context, db int, visit func(names [][]byte) error) error {
	for cursor := "0"; ; {
		i.Select(uint8(db))
		reply := i.Run([][][]byte{{[]byte("SCAN"), []byte(cursor), []byte("COUNT"), []byte(scanCount)}})
		n, rest, ok := command.Header(reply)
		if !ok || reply[0] != '*' || n != 2 {
			return errors.New("SCAN: " + string(bytes.TrimSpace(reply)))
		}
		next, rest, _ := command.BulkOf(rest)
		cursor = string(next)
		count, rest, _ := command.Header(rest)
		names := make([][]byte, 0, count)
		for range count {
			name, behind, ok := command.BulkOf(rest)
			if !ok {
				return errors.New("SCAN is answered with something else")
			}
			names, rest = append(names, bytes.Clone(name)), behind
		}
		if len(names) > 0 {
			if err := visit(names); err != nil {
				return err
			}
		}
		if cursor == "0" || ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// Keys counts the keys of a database.
func (i *Inner) Keys(db int) (int64, error) {
	i.Select(uint8(db))
	reply := string(bytes.TrimSpace(i.Run([][][]byte{{[]byte("DBSIZE")}})))
	if reply[0] != ':' {
		return 0, errors.New(reply)
	}
	return strconv.ParseInt(reply[1:], 10, 64)
}
