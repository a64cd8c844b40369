package replication

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// LocalConn is an in-process Conn to this node.
type LocalConn struct {
	client *pipeline.Inner
	db     int
}

// NewLocalConn returns a connection that MONITOR shows under name. Its commands see expired keys and fields.
func NewLocalConn(h *pipeline.Handler, name string) *LocalConn {
	client := h.NewInner(name)
	client.Replay()
	return &LocalConn{client: client}
}

var errReplies = errors.New("unexpected reply from the node")

// Run implements Conn.
func (c *LocalConn) Run(commands []Command) (errs []string, err error) {
	batch, selects := Selecting(&c.db, commands)
	replies := c.client.Run(batch)
	all := make([]string, len(batch))
	for i, args := range batch {
		reply, rest, ok := command.FirstReply(replies)
		if !ok {
			return nil, errReplies
		}
		replies, all[i] = rest, errorOf(reply)
		if reply[0] == '*' && command.EqualFold(args[0], "exec") {
			queuedErrors(all[:i], reply)
		}
	}
	for i, errText := range all {
		switch {
		case !selects[i]:
			errs = append(errs, errText)
		case errText != "":
			c.db = -1
			return nil, errors.New("SELECT: " + errText)
		}
	}
	return errs, nil
}

// queuedErrors assigns the errors in a reply of EXEC to the queued commands, which are the last of errs.
func queuedErrors(errs []string, reply []byte) {
	n, rest, _ := command.Header(reply)
	for i := max(0, len(errs)-int(n)); i < len(errs); i++ {
		element, remainder, ok := command.FirstReply(rest)
		if !ok {
			return
		}
		errs[i], rest = errorOf(element), remainder
	}
}

// ReadMark reads a key of the checkpoint database. Of concurrent values it returns the newest, where GET may fail.
func (c *LocalConn) ReadMark(name string) ([]byte, error) {
	c.db = -1
	c.client.Select(command.CheckpointDatabase)
	n, rest, _ := command.Header(c.client.Run([][][]byte{words("SIBLINGS", name)}))
	if n == 1 { // only the token
		return nil, nil
	}
	_, rest, _ = command.BulkOf(rest)
	_, newest, _ := command.Header(rest)
	value, _, ok := command.BulkOf(newest)
	if !ok {
		return nil, errReplies
	}
	return bytes.Clone(value), nil
}

// Selecting inserts a SELECT wherever the database changes. db is the connection's current database, and is updated.
// selects marks the inserted commands.
func Selecting(db *int, commands []Command) (batch [][][]byte, selects []bool) {
	beforeMulti := *db
	for _, c := range commands {
		if c.Database != *db {
			*db = c.Database
			batch, selects = append(batch, [][]byte{[]byte("SELECT"), strconv.AppendInt(nil, int64(c.Database), 10)}),
				append(selects, true)
		}
		batch, selects = append(batch, c.Args), append(selects, false)
		if command.EqualFold(c.Args[0], "multi") {
			beforeMulti = *db
		} else if command.EqualFold(c.Args[0], "exec") && *db != beforeMulti {
			*db = -1 // an aborted transaction has not run its SELECT
		}
	}
	return batch, selects
}

// errorOf returns the text of an error reply, or "" for any other reply.
func errorOf(reply []byte) string {
	if reply[0] != '-' {
		return ""
	}
	return string(bytes.TrimSpace(reply[1:]))
}
