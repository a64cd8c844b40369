package replication

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// Inner is a Conn to the node that this is.
type Inner struct {
	client *pipeline.Inner
	db     int
}

// NewInner returns a connection that MONITOR shows by a name. For its commands nothing has expired.
func NewInner(h *pipeline.Handler, name string) *Inner {
	client := h.NewInner(name)
	client.Replay()
	return &Inner{client: client}
}

var errReplies = errors.New("the node has replied with something else")

// Run is Conn's.
func (c *Inner) Run(commands []Command) (faults []string, err error) {
	batch, selects := Selecting(&c.db, commands)
	replies := c.client.Run(batch)
	all := make([]string, len(batch))
	for i, args := range batch {
		reply, rest, ok := command.FirstReply(replies)
		if !ok {
			return nil, errReplies
		}
		replies, all[i] = rest, faultOf(reply)
		if reply[0] == '*' && command.EqualFold(args[0], "exec") {
			queuedFaults(all[:i], reply)
		}
	}
	for i, fault := range all {
		if fault != "" {
			c.db = -1 // a SELECT in a failed transaction has not run
		}
		switch {
		case !selects[i]:
			faults = append(faults, fault)
		case fault != "":
			return nil, errors.New("SELECT: " + fault)
		}
	}
	return faults, nil
}

// queuedFaults gives the errors in a reply of EXEC to the commands that it ran, which are the last of faults.
func queuedFaults(faults []string, reply []byte) {
	n, rest, _ := command.Header(reply)
	for i := max(0, len(faults)-int(n)); i < len(faults); i++ {
		element, behind, ok := command.FirstReply(rest)
		if !ok {
			return
		}
		faults[i], rest = faultOf(element), behind
	}
}

// ReadMark reads a key of the database of marks.
func (c *Inner) ReadMark(name string) ([]byte, error) {
	c.db = -1
	c.client.Select(command.MarksDatabase)
	value, _, ok := command.BulkOf(c.client.Run([][][]byte{{[]byte("GET"), []byte(name)}}))
	if !ok {
		return nil, errReplies
	}
	return bytes.Clone(value), nil
}

// Selecting puts a SELECT before each command that is for another database than the one before. db is that of the connection, and becomes the
// last. selects tells which commands are such.
func Selecting(db *int, commands []Command) (batch [][][]byte, selects []bool) {
	for _, c := range commands {
		if c.Database != *db {
			*db = c.Database
			batch, selects = append(batch, [][]byte{[]byte("SELECT"), strconv.AppendInt(nil, int64(c.Database), 10)}), append(selects, true)
		}
		batch, selects = append(batch, c.Args), append(selects, false)
	}
	return batch, selects
}

// faultOf is the error that a reply is; empty for any other reply.
func faultOf(reply []byte) string {
	if reply[0] != '-' {
		return ""
	}
	return string(bytes.TrimSpace(reply[1:]))
}
