package data

import (
	"time"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// release holds the arguments of XNACK.
type release struct {
	silent, fatal bool
	ids           [][]byte
	retries       int64 // the number of deliveries, -1 for what the mode says
	force         bool  // also entries that are not pending
}

// parseRelease parses the arguments of XNACK after the group.
func parseRelease(args [][]byte) (r release, failure string) {
	r = release{silent: command.EqualFold(args[0], "silent"), fatal: command.EqualFold(args[0], "fatal"), retries: -1}
	if !r.silent && !r.fatal && !command.EqualFold(args[0], "fail") {
		return r, "ERR mode must be SILENT, FAIL, or FATAL"
	}
	for args = args[1:]; len(args) > 0; {
		var ok bool
		switch more := len(args) > 1; {
		case more && command.EqualFold(args[0], "ids"):
			n, ok := wire.ParseInt(args[1])
			if !ok || n < 1 {
				return r, "ERR numids must be a positive integer"
			}
			if n > int64(len(args)-2) {
				return r, "ERR number of IDs doesn't match numids"
			}
			r.ids, args = args[2:2+n], args[2+n:]
		case more && command.EqualFold(args[0], "retrycount"):
			r.retries, ok = wire.ParseInt(args[1])
			if !ok {
				return r, command.ErrNotInteger
			}
			if r.retries < 0 {
				return r, "ERR Invalid RETRYCOUNT value, must be >= 0"
			}
			args = args[2:]
		case command.EqualFold(args[0], "force"):
			r.force, args = true, args[1:]
		default:
			return r, "ERR Unrecognized XNACK option '" + command.Quoted(args[0]) + "'"
		}
	}
	if r.ids == nil {
		return r, "ERR syntax error, expected IDS keyword"
	}
	return r, ""
}

// deliveries is the count that a released entry gets.
func (r *release) deliveries(before uint64) uint64 {
	switch {
	case r.retries >= 0:
		return uint64(r.retries)
	case r.fatal:
		return kind.MaxDeliveries
	case r.silent:
		return max(before, 1) - 1
	default:
		return before
	}
}

// XNACK key group SILENT | FAIL | FATAL IDS numids id [id ...] [RETRYCOUNT count] [FORCE]: the number of entries that
// were released for other consumers to claim.
func xNack(c *command.Call) {
	o, _, ok := groupOf(c, readForUpdate)
	if !ok {
		return
	}
	r, failure := parseRelease(c.Args[3:])
	if failure != "" {
		c.Fail(failure)
		return
	}
	ids, ok := parseIDs(c, r.ids)
	if !ok {
		return
	}
	key, group, released := c.Key(1), c.Args[2], int64(0)
	for _, id := range ids {
		p := kind.PendingOf(o, group, id)
		if e := c.Access.Edited(key); e != nil { // an ID may be given twice
			p = kind.PendingOf(e, group, id)
		}
		if p == nil && r.force && kind.HasEntry(o, id) {
			p = &kind.Pending{}
		}
		if p != nil {
			kind.Release(c.Access.Edit(key), group, id, r.deliveries(p.Deliveries))
			released++
		}
	}
	countChanges(c, c.Key(1), released)
	c.Reply.Int(released)
}

// claimPollInterval is how often a blocked XREADGROUP with CLAIM looks for entries that have become idle enough, which
// no write announces.
func claimPollInterval(minIdle int64) time.Duration {
	return time.Duration(min(max(minIdle/10, 50), 1000)) * time.Millisecond
}

// reclaim gives a consumer the pending entries that were released or have been idle for minIdle milliseconds. It
// reports whether the limit allows more. Entries that are gone from the stream are left as they are.
func reclaim(c *command.Call, o *object.Object, minIdle int64, limit *entryLimit, add func()) (more bool) {
	group, now := c.Args[2], c.Access.Now()
	for id, p := range kind.ClaimOrder(o, group) {
		idle := max(0, now-p.DeliveredAt())
		if idle < minIdle {
			break
		}
		entry, ok := kind.EntryOf(o, id)
		if !ok {
			continue
		}
		writeEntryWith(c, &entry, add, idle, int64(p.Deliveries))
		p.Consumer, p.Delivered = string(c.Args[3]), now
		p.CountDelivery()
		kind.PutPending(c.Access.Edit(c.Key(1)), group, id, *p)
		if !limit.take(c) {
			return false
		}
	}
	return true
}
