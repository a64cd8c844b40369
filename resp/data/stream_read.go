package data

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// XREAD and XREADGROUP take keys of any slots, and what they do is done for each key by a command of its own:
//
//	kindred.xlast key [group]                               the last ID, to begin behind; an error without the group
//	kindred.xread key id count                              the entries behind an ID
//	kindred.xreadgroup key group consumer id|> count noack  what a group was not given yet, or what is pending
//
// With CLAIM, kindred.xreadclaim stands for kindred.xreadgroup, and has the minimum idle time as one more argument.
//
// They are one step unless the client waits: then each key is read at one time, and several keys are not.

// streamRead are the arguments of XREAD or XREADGROUP.
type streamRead struct {
	group, consumer []byte // nil without GROUP
	count           []byte
	noAck           bool
	block           int64 // milliseconds, -1 for not at all
	minIdle         int64 // of CLAIM, in milliseconds; -1 without it
	keys, from      [][]byte
	// fault is an error of the argument for a key, which shows unless an earlier key has one. Those behind it are not looked at.
	fault string
}

const (
	errUnbalanced = "ERR Unbalanced '%s' list of streams: for each stream key an ID or '%c' must be specified."
	errOnlyNew    = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
	errPlace      = "ERR The %[1]s ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by " +
		"specifying a proper ID, or use the > ID to get new messages. The %[1]s ID would just return an empty result set."
)

// parseStreamRead reads the arguments. Without ok the error is the reply.
func parseStreamRead(r *command.Request, grouped bool) (s streamRead, ok bool) {
	s.block, s.minIdle, s.count = -1, -1, []byte("0")
	for i := 1; i < len(r.Args); i++ {
		more := len(r.Args) - 1 - i
		switch {
		case more > 0 && r.Is(i, "block"):
			if i++; !blockTime(r, &s, i) {
				return s, false
			}
		case more > 0 && r.Is(i, "claim"):
			i++
			if failure := s.parseClaim(r.Args[i], grouped); failure != "" {
				r.Fail(failure)
				return s, false
			}
		case more > 0 && r.Is(i, "count"):
			n, ok := r.Int(i + 1)
			if !ok {
				return s, false
			}
			s.count = strconv.AppendInt(nil, max(0, n), 10)
			i++
		case more > 0 && r.Is(i, "streams"):
			return s, streams(r, &s, r.Args[i+1:], grouped)
		case more > 1 && r.Is(i, "group"):
			if !grouped {
				r.Fail("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.")
				return s, false
			}
			s.group, s.consumer = r.Args[i+1], r.Args[i+2]
			i += 2
		case r.Is(i, "noack"):
			if !grouped {
				r.Fail("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.")
				return s, false
			}
			s.noAck = true
		default:
			r.Fail(command.ErrSyntax)
			return s, false
		}
	}
	r.Fail(command.ErrSyntax)
	return s, false
}

// parseClaim reads the argument of CLAIM. The error is empty when all is well.
func (s *streamRead) parseClaim(arg []byte, grouped bool) (failure string) {
	switch n, ok := command.ParseInt(arg); {
	case !grouped:
		return "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead."
	case !ok:
		return "ERR min-idle-time is not an integer or out of range"
	case n < 0:
		return "ERR min-idle-time must be a positive integer"
	default:
		s.minIdle = n
		return ""
	}
}

func blockTime(r *command.Request, s *streamRead, i int) (ok bool) {
	switch s.block, ok = command.ParseInt(r.Args[i]); {
	case !ok:
		r.Fail("ERR timeout is not an integer or out of range")
	case s.block < 0:
		r.Fail("ERR timeout is negative")
		ok = false
	case s.block > math.MaxInt64/int64(time.Millisecond):
		r.Fail("ERR timeout is out of range")
		ok = false
	}
	return ok
}

// streams reads what is behind STREAMS: keys, and as many IDs.
func streams(r *command.Request, s *streamRead, args [][]byte, grouped bool) bool {
	switch {
	case len(args)%2 == 1:
		name, newest := "xread", '$'
		if grouped {
			name, newest = "xreadgroup", '>'
		}
		r.Fail(fmt.Sprintf(errUnbalanced, name, newest))
		return false
	case grouped && s.group == nil:
		r.Fail("ERR Missing GROUP option for XREADGROUP")
		return false
	}
	s.keys, s.from = args[:len(args)/2], args[len(args)/2:]
	for i, from := range s.from {
		_, isID := parseID(from, 0)
		switch {
		case grouped && isPlace(from):
			s.fault = fmt.Sprintf(errPlace, from)
		case !grouped && string(from) == ">":
			s.fault = errOnlyNew
		case !isID && !isPlace(from) && string(from) != ">":
			s.fault = errStreamID
		default:
			continue
		}
		s.keys, s.from = s.keys[:i+1], s.from[:i+1]
		break
	}
	return true
}

// isPlace reports whether an ID stands for a place in the stream: $ for behind its last ID, + for its last entry.
func isPlace(id []byte) bool { return string(id) == "$" || string(id) == "+" }

// XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]
func xRead(r *command.Request) {
	if s, ok := parseStreamRead(r, false); ok {
		runStreams(r, &s)
	}
}

// XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK]
// STREAMS key [key ...] id [id ...]
func xReadGroup(r *command.Request) {
	if s, ok := parseStreamRead(r, true); ok {
		runStreams(r, &s)
	}
}

// runStreams reads, and waits when nothing is there and that is asked for. What is pending for a consumer is not waited for.
// Consumers of groups are served in the order in which they came.
func runStreams(r *command.Request, s *streamRead) {
	if s.block < 0 && r.Step == nil {
		transaction.AtOnce(r)
		return
	}
	if !prepareStreams(r, s) {
		return
	}
	pending := s.group != nil && slices.ContainsFunc(s.from, func(from []byte) bool { return string(from) != ">" })
	if s.block < 0 || pending {
		if !readStreams(r, s) {
			r.Reply.NullArray()
		}
		return
	}
	waits := false
	timeout, poll := time.Duration(s.block)*time.Millisecond, time.Duration(0)
	if s.minIdle >= 0 {
		poll = claimPollInterval(s.minIdle)
	}
	r.AwaitOrPoll(object.Stream, s.keys, timeout, poll, s.group != nil, func() bool {
		mark := len(r.Reply.Buf)
		replied := readStreams(r, s)
		if replied && waits && s.passes(r.Reply.Buf[mark:]) {
			r.Reply.Buf = r.Reply.Buf[:mark]
			replied = false
		}
		waits = true
		return replied
	})
}

// passes reports whether a reply is an error that is none of a client that waits already: the cluster is not there at the moment;
// or a key is of another type, which may be over before there is something to read. Without its group a consumer waits in vain.
func (s *streamRead) passes(reply []byte) bool {
	return bytes.HasPrefix(reply, []byte("-CLUSTERDOWN")) || s.group == nil && bytes.HasPrefix(reply, []byte("-WRONGTYPE"))
}

// prepareStreams looks at the keys before any of them is read, where that is needed: for the IDs that $ and + stand for, and so that
// an error of one key comes before entries of another are delivered. Without ok the error is the reply.
func prepareStreams(r *command.Request, s *streamRead) bool {
	if s.fault == "" && len(s.keys) == 1 && !isPlace(s.from[0]) {
		return true
	}
	looks := make([]*cluster.Command, len(s.keys))
	for i, key := range s.keys {
		args := [][]byte{[]byte("kindred.xlast"), key}
		switch {
		case s.group != nil:
			args = append(args, s.group)
		case string(s.from[i]) == "+":
			args = [][]byte{[]byte("xrevrange"), key, []byte("+"), []byte("-"), []byte("count"), []byte("1")}
		}
		looks[i] = r.Command(args...)
	}
	if !r.ExecuteAll(looks) {
		return false
	}
	if s.fault != "" {
		r.Fail(s.fault)
		return false
	}
	s.from = slices.Clone(s.from) // the arguments stay as the client gave them, for SLOWLOG
	for i, from := range s.from {
		ok := true
		switch string(from) {
		case "$":
			s.from[i], _, ok = command.BulkOf(looks[i].Reply)
		case "+":
			s.from[i], ok = beforeEntry(looks[i].Reply)
		}
		if !ok {
			r.Fail(command.ErrBadPart)
			return false
		}
	}
	return true
}

// beforeEntry is the ID before the only entry of a reply; the least one for no entry.
func beforeEntry(reply []byte) (before []byte, ok bool) {
	if string(reply) == "*0\r\n" {
		return []byte("0-0"), true
	}
	entry, ok := bytes.CutPrefix(reply, []byte("*1\r\n*2\r\n"))
	if !ok {
		return nil, false
	}
	name, _, ok := command.BulkOf(entry)
	if !ok {
		return nil, false
	}
	id, ok := parseID(name, 0)
	if !ok {
		return nil, false
	}
	previous, ok := id.Previous()
	return []byte(previous.String()), ok
}

// streamCommand reads one of the keys.
func streamCommand(r *command.Request, s *streamRead, i int) *cluster.Command {
	args := [][]byte{[]byte("kindred.xread"), s.keys[i], s.from[i], s.count}
	if s.group != nil {
		noAck := []byte("0")
		if s.noAck {
			noAck = []byte("1")
		}
		args = [][]byte{[]byte("kindred.xreadgroup"), s.keys[i], s.group, s.consumer, s.from[i], s.count, noAck}
		if s.minIdle >= 0 {
			args[0] = []byte("kindred.xreadclaim")
			args = append(args, strconv.AppendInt(nil, s.minIdle, 10))
		}
	}
	c := r.Command(args...)
	c.Proto = r.Reply.Proto
	return c
}

// readStreams replies with what the keys have, or an error. It reports false, without a reply, when none has anything.
func readStreams(r *command.Request, s *streamRead) bool {
	commands := make([]*cluster.Command, len(s.keys))
	for i := range s.keys {
		commands[i] = streamCommand(r, s, i)
	}
	if !r.ExecuteAll(commands) {
		return true
	}
	var some []int
	for i, c := range commands {
		if !command.IsNull(c.Reply) {
			some = append(some, i)
		}
	}
	if len(some) == 0 {
		return false
	}
	isMap := r.Reply.Proto == 3
	if isMap {
		r.Reply.Map(len(some))
	} else {
		r.Reply.Array(len(some))
	}
	for _, i := range some {
		if !isMap {
			r.Reply.Array(2)
		}
		r.Reply.Bulk(s.keys[i])
		r.Reply.Raw(commands[i].Reply)
	}
	return true
}

// kindred.xlast key [group] → the last ID of a stream, 0-0 where there is none
func xLast(c *command.Call) {
	o, ok := read(c, c.Key(1), object.Stream)
	switch {
	case !ok:
	case len(c.Args) > 3:
		c.Fail(command.ErrSyntax)
	case len(c.Args) == 3 && kind.GroupOf(o, c.Args[2]) == nil:
		noGroupToRead(c, c.Args[1], c.Args[2])
	default:
		c.Reply.BulkString(kind.HeadOf(o).Last.String())
	}
}

func noGroupToRead(c *command.Call, key, group []byte) {
	c.Fail("NOGROUP No such key '" + string(key) + "' or consumer group '" + string(group) + "' in XREADGROUP with GROUP option")
}

// kindred.xread key id count → the entries behind the ID, null for none
func xReadOne(c *command.Call) {
	after, ok := ID(c, 2)
	if !ok {
		return
	}
	limit, ok := c.Int(3)
	if !ok {
		return
	}
	o, ok := read(c, c.Key(1), object.Stream)
	if !ok {
		return
	}
	from, more := after.Next()
	// The last ID tells that there is nothing new, without a look at the entries.
	if o == nil || !more || !after.Before(kind.HeadOf(o).Last) {
		c.Reply.NullArray()
		return
	}
	if limit == 0 {
		limit = -1
	}
	mark := len(c.Reply.Buf)
	writeEntries(c, kind.StreamEntries(o, from, kind.MaxStreamID), limit)
	if string(c.Reply.Buf[mark:]) == "*0\r\n" {
		c.Reply.Buf = c.Reply.Buf[:mark]
		c.Reply.NullArray()
	}
}
