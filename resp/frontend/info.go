package frontend

import (
	"fmt"
	"strings"
	"time"
)

// Info returns the connection's line in CLIENT LIST and CLIENT INFO, without a newline. The fields are those of Redis
// 7.4.
func (s *Session) Info() string {
	c, now := s.conn, time.Now()
	if c == nil {
		c = &conn{} // an internal session has no connection
	}
	s.mu.Lock()
	db, user, name, lib, version := s.DB, s.User, s.Name, s.LibName, s.LibVer
	queued := -1 // commands queued since MULTI
	if s.Multi {
		queued = len(s.Transaction.Commands)
	}
	watched := len(s.Watched)
	channels, patterns, shards, redirect := s.Channels, s.Patterns, s.Shards, s.Tracking.Redirected()
	flags := c.flags()
	if s.Capa != "" {
		flags += " capa=" + s.Capa // same position as in Valkey
	}
	s.mu.Unlock()
	command := "NULL"
	if last := s.command.Load(); last != nil {
		command = *last
	}
	events := "r"
	if c.queued.Load() > 0 {
		events = "rw"
	}
	var b strings.Builder
	fmt.Fprintf(&b,
		"id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d",
		s.ID, s.RemoteAddr, s.LocalAddr, c.fd, name, seconds(now, s.Created),
		seconds(now, time.UnixMilli(s.lastUsed.Load())), flags, db, channels, patterns, shards, queued, watched)
	query, held, unread := c.query.Load(), c.holding.Load(), c.queued.Load()
	fmt.Fprintf(&b, " qbuf=%d qbuf-free=%d argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=%d omem=%d tot-mem=%d",
		query, max(0, held-query-unread), c.blocks.Load(), unread, connSize+held)
	fmt.Fprintf(&b, " events=%s cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s",
		events, command, user, redirect, s.proto.Load(), lib, version)
	fmt.Fprintf(&b, " tot-net-in=%d tot-net-out=%d tot-cmds=%d",
		c.total.netInput.Load(), c.total.netOutput.Load(), c.total.commands.Load())
	return b.String()
}

// connSize is the approximate memory of an idle connection, excluding the kernel's.
const connSize = 1 << 10

func seconds(now, since time.Time) int64 { return max(0, int64(now.Sub(since)/time.Second)) }

// flags returns the connection's flag letters, as in Redis's CLIENT LIST.
func (c *conn) flags() string {
	var f []byte
	if c.Monitor {
		f = append(f, 'O')
	}
	if c.Replica {
		f = append(f, 'S')
	}
	if c.Subscriptions() > 0 {
		f = append(f, 'P')
	}
	if c.Multi {
		f = append(f, 'x')
	}
	if c.blocked.Load() {
		f = append(f, 'b')
	}
	if c.Tracking.On {
		f = append(f, 't')
	}
	if c.Tracking.Broken {
		f = append(f, 'R')
	}
	if c.Tracking.Broadcast {
		f = append(f, 'B')
	}
	if c.leaving.Load() {
		f = append(f, 'c')
	}
	if c.killed.Load() {
		f = append(f, 'A')
	}
	if strings.HasPrefix(c.RemoteAddr, "/") {
		f = append(f, 'U')
	}
	if c.NoEvict {
		f = append(f, 'e')
	}
	if c.NoTouch {
		f = append(f, 'T')
	}
	if f == nil {
		return "N"
	}
	return string(f)
}
