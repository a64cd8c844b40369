package pipeline

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Inner is an in-process client of the node. It has all permissions, ignores command renames, and can select
// command.CheckpointDatabase. It is not safe for concurrent use.
type Inner struct {
	h *Handler
	s *frontend.Session
}

// NewInner returns an in-process client that MONITOR shows under name. Its quorums are strict and overlap, so that each
// command sees and supersedes those before it, even if another node coordinates it.
func (h *Handler) NewInner(name string) *Inner { return &Inner{h, h.InnerSession(name)} }

// Replay makes the client's writes ignore expiry, as a Redis replica does for the writes of its master.
func (i *Inner) Replay() { i.s.Replay = true }

// SetDeadline sets the source of the time after which writes are refused with TRYAGAIN instead of started. Any
// goroutine may call it.
func (i *Inner) SetDeadline(deadline func() time.Time) { i.s.Deadline = deadline }

// Select sets the database of subsequent commands.
func (i *Inner) Select(db uint8) { i.s.DB = db }

// Run runs commands, and returns their replies in RESP2. They are valid until the next run.
func (i *Inner) Run(batch [][][]byte) []byte {
	i.s.Out.Buf, i.s.Quorum = i.s.Out.Buf[:0], i.h.Cluster.OverlappingQuorum()
	done := make(chan struct{})
	if !i.h.Serve(i.s, batch, func() { close(done) }) {
		<-done
	}
	return i.s.Out.Buf
}

const scanCount = "1000"

// Scan calls visit with each page of a database's key names, and stops at the first error.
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
			name, tail, ok := command.BulkOf(rest)
			if !ok {
				return errors.New("SCAN: malformed reply")
			}
			names, rest = append(names, bytes.Clone(name)), tail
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
