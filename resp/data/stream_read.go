package data

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// XREAD and XREADGROUP take keys of any slots, and run an internal command for each key:
//
//	kindred.xlast key [group]                               the last ID; an error if the group is missing
//	kindred.xread key id count                              the entries after an ID
//	kindred.xreadgroup key group consumer id|> count noack  a group's new entries, or a consumer's pending ones
//
// With CLAIM, kindred.xreadclaim replaces kindred.xreadgroup, with the minimum idle time as one more argument. MAXSIZE
// adds the bytes that are left for the key to kindred.xread or kindred.xreadclaim.
//
// Without BLOCK, several of them run as one transaction. With it, they do so only for serial keys.

// XREAD [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]
func xRead(r *command.Request) {
	if s, ok := parseStreamRead(r, false); ok {
		runStreams(r, &s)
	}
}

// XREADGROUP GROUP group consumer [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds]
// [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]
func xReadGroup(r *command.Request) {
	if s, ok := parseStreamRead(r, true); ok {
		runStreams(r, &s)
	}
}

// runStreams reads the streams and, with BLOCK, waits if they have nothing new. Reads of pending entries never block.
// Consumers of a group are served in arrival order.
func runStreams(r *command.Request, s *streamRead) {
	if s.block < 0 && r.Txn == nil && !s.isOneCommand() {
		transaction.RunAndReply(r)
		return
	}
	read := func() bool { return readStreams(r, s) }
	severalSteps := len(s.keys) > 1 || string(s.from[0]) == "+"
	switch serial := r.Txn == nil && severalSteps && r.Handler.Cluster.IsSerial(r.Quorum, s.keys); {
	case serial && s.group != nil:
		read = func() bool { return readWithoutBlock(r, s) }
	case serial:
		given := s.from
		if replied := transaction.RunStep(r, func(r *command.Request) bool {
			s.from = given
			return !prepareStreams(r, s) || readStreams(r, s)
		}); replied {
			return
		}
		read = func() bool { return transaction.RunStep(r, func(r *command.Request) bool { return readStreams(r, s) }) }
	case !prepareStreams(r, s):
		return
	}
	pending := s.group != nil && slices.ContainsFunc(s.from, func(from []byte) bool { return string(from) != ">" })
	if s.block < 0 || pending {
		if !read() {
			r.Reply.NullArray()
		}
		return
	}
	attempts := 0
	r.Await(s.awaited(), func() blocking.Outcome {
		start := len(r.Reply.Buf)
		attempts++
		if replied := read(); !replied {
			return blocking.Nothing
		}
		outcome := s.outcomeOf(r.Reply.Buf[start:])
		if attempts == 1 || outcome == blocking.Completed {
			return blocking.Completed
		}
		r.Reply.Buf = r.Reply.Buf[:start]
		return outcome
	})
}

// readWithoutBlock is readStreams as one transaction, which another node can run in place of this one.
func readWithoutBlock(r *command.Request, s *streamRead) bool {
	out := resp.Writer{Proto: r.Reply.Proto}
	once := r.Handler.NewRequest(r.Session, r.Spec(), slices.Concat(s.options, s.keys, s.from), r.Quorum)
	once.Ctx, once.Reply = r.Ctx, &out
	transaction.RunAndReply(&once)
	if command.IsNull(out.Buf) {
		return false
	}
	r.Reply.Raw(out.Buf)
	return true
}

func (s *streamRead) awaited() command.Awaited {
	what := command.Awaited{Streams: s.keys, Timeout: time.Duration(s.block) * time.Millisecond}
	if s.minIdle >= 0 {
		what.Poll = claimPollInterval(s.minIdle)
	}
	if s.group != nil {
		what.Group = strconv.FormatInt(s.minIdle, 10) + " " + string(s.group) // CLAIM finds other entries
	}
	return what
}

// outcomeOf says what a reply means for a client that is already blocked. A key of another type may change again before
// there is anything to read, but a consumer's group is then gone.
func (s *streamRead) outcomeOf(reply []byte) blocking.Outcome {
	switch {
	case bytes.HasPrefix(reply, []byte("-CLUSTERDOWN")):
		return blocking.Unavailable
	case s.group == nil && bytes.HasPrefix(reply, []byte("-WRONGTYPE")):
		return blocking.Nothing
	}
	return blocking.Completed
}

// prepareStreams inspects the keys before any is read, if needed: to resolve $ and +, and so that an error on one key
// is reported before another's entries are delivered. On failure it writes the error reply.
func prepareStreams(r *command.Request, s *streamRead) bool {
	if s.isOneCommand() {
		return true
	}
	probes := make([]*cluster.Command, len(s.keys))
	for i, key := range s.keys {
		args := [][]byte{[]byte("kindred.xlast"), key}
		switch {
		case s.group != nil:
			args = append(args, s.group)
		case string(s.from[i]) == "+":
			args = [][]byte{[]byte("xrevrange"), key, []byte("+"), []byte("-"), []byte("count"), []byte("1")}
		}
		probes[i] = r.Command(args...)
	}
	if !r.ExecuteAll(probes) {
		return false
	}
	if s.failure != "" {
		r.Fail(s.failure)
		return false
	}
	s.from = slices.Clone(s.from) // the arguments stay as the client gave them, for SLOWLOG
	for i, from := range s.from {
		ok := true
		switch string(from) {
		case "$":
			s.from[i], _, ok = command.BulkOf(probes[i].Reply)
		case "+":
			s.from[i], ok = beforeEntry(probes[i].Reply)
		}
		if !ok {
			r.Fail(command.ErrBadPart)
			return false
		}
	}
	return true
}

// beforeEntry returns the ID before the only entry of a reply, or 0-0 if it has none.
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

// immediateRead returns the Spec.Immediate of XREAD or XREADGROUP.
func immediateRead(grouped bool) func(*command.Request) (command.Immediate, bool) {
	return func(r *command.Request) (command.Immediate, bool) {
		s, ok := parseStreamRead(r, grouped)
		if !ok || !s.isOneCommand() || grouped && r.OthersWait(object.Stream, s.keys) {
			return command.Immediate{}, false
		}
		key := s.keys[0]
		reply := func(w *resp.Writer, entries []byte) {
			beginStreams(w, 1)
			writeStream(w, key, entries)
		}
		args := s.commandFor(0, s.total.afterName(key, r.Reply.Proto))
		return command.Immediate{Args: args, Reply: reply, Blocks: s.block >= 0}, true
	}
}

// commandFor returns the internal command that reads one of the keys, within what is left of the total limits.
func (s *streamRead) commandFor(i int, left entryLimit) [][]byte {
	count := s.count
	if left.count > 0 && (count == 0 || left.count < count) {
		count = left.count
	}
	args := [][]byte{[]byte("kindred.xread"), s.keys[i], s.from[i], digitsOf(count)}
	if s.group != nil {
		noAck := []byte("0")
		if s.noAck {
			noAck = []byte("1")
		}
		args = [][]byte{[]byte("kindred.xreadgroup"), s.keys[i], s.group, s.consumer, s.from[i], args[3], noAck}
		if s.minIdle >= 0 || s.total.bytes > 0 {
			args[0] = []byte("kindred.xreadclaim")
			args = append(args, strconv.AppendInt(nil, s.minIdle, 10))
		}
	}
	if s.total.bytes > 0 {
		args = append(args, digitsOf(max(1, left.bytes)))
	}
	return args
}

// afterName returns the limit less the bytes that precede the entries of a stream.
func (l entryLimit) afterName(key []byte, proto uint8) entryLimit {
	if l.bytes != 0 {
		name := resp.Writer{Proto: proto}
		writeStream(&name, key, nil)
		l.bytes -= int64(len(name.Buf))
	}
	return l
}

// executeReads runs the commands for the keys. With a total limit it runs them in turn, and only until that is reached.
func executeReads(r *command.Request, s *streamRead) []*cluster.Command {
	commands, left := make([]*cluster.Command, 0, len(s.keys)), s.total
	limited := left != entryLimit{}
	for i, key := range s.keys {
		own := left.afterName(key, r.Reply.Proto)
		if left.taken > 0 && (left.taken >= s.total.count && s.total.count > 0 || own.bytes <= 0 && s.total.bytes > 0) {
			break
		}
		c := r.Command(s.commandFor(i, own)...)
		c.Proto, commands = r.Reply.Proto, append(commands, c)
		if !limited {
			continue
		}
		if r.Execute(c); !command.Failed(c) && !command.IsNull(c.Reply) {
			entries, _, _ := command.Header(c.Reply)
			n := int64(entries)
			left = entryLimit{count: left.count - n, bytes: own.bytes - int64(len(c.Reply)), taken: left.taken + n}
		}
	}
	if !limited {
		r.Execute(commands...)
	}
	return commands
}

// readStreams replies with what the keys have, or an error. It reports false, without a reply, when none has anything.
func readStreams(r *command.Request, s *streamRead) bool {
	commands := executeReads(r, s)
	var some []int
	delivered := false // entries have become pending, and would not be sent again
	for i, c := range commands {
		if !command.Failed(c) && !command.IsNull(c.Reply) {
			some, delivered = append(some, i), delivered || string(s.from[i]) == ">"
		}
	}
	if i := slices.IndexFunc(commands, inDoubt); i >= 0 && !delivered { // CLUSTERDOWN would mean no effect at all
		r.SendReply(commands[i])
		return true
	}
	for _, c := range commands {
		// A key that has changed its type since prepareStreams must not keep a blocked client from the others.
		retyped := len(some) > 0 && bytes.HasPrefix(c.Reply, []byte("-WRONGTYPE"))
		if command.Failed(c) && !delivered && !retyped {
			r.SendReply(c)
			return true
		}
	}
	if len(some) == 0 {
		return false
	}
	beginStreams(r.Reply, len(some))
	for _, i := range some {
		writeStream(r.Reply, s.keys[i], commands[i].Reply)
	}
	return true
}

// beginStreams starts the reply for n streams: a map in RESP3, and otherwise an array of pairs.
func beginStreams(w *resp.Writer, n int) {
	if w.Proto == 3 {
		w.Map(n)
	} else {
		w.Array(n)
	}
}

func writeStream(w *resp.Writer, key, entries []byte) {
	if w.Proto != 3 {
		w.Array(2)
	}
	w.Bulk(key)
	w.Raw(entries)
}

func inDoubt(c *cluster.Command) bool {
	return errors.Is(c.Err, cluster.ErrNoQuorum) || errors.Is(c.Err, cluster.ErrIndeterminate)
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
	c.Fail("NOGROUP No such key '" + string(key) + "' or consumer group '" + string(group) +
		"' in XREADGROUP with GROUP option")
}

// kindred.xread key id count [bytes] → the entries after the ID, or null
func xReadOne(c *command.Call) {
	after, ok := ID(c, 2)
	if !ok {
		return
	}
	limit, ok := readLimit(c, 3, 4)
	if !ok {
		return
	}
	o, ok := read(c, c.Key(1), object.Stream)
	if !ok {
		return
	}
	from, more := after.Next()
	// The last ID shows that there is nothing new, without reading entries.
	if o == nil || !more || !after.Before(kind.HeadOf(o).Last) {
		c.Reply.NullArray()
		return
	}
	start, entries := len(c.Reply.Buf), kind.StreamEntries(o, from, kind.MaxStreamID)
	if limit.bytes == 0 {
		writeEntries(c, entries, cmp.Or(limit.count, -1))
	} else {
		n, found := gather(c, func(add func()) {
			for entry := range entries {
				if writeEntry(c, &entry, add); !limit.take(c) {
					return
				}
			}
		})
		c.Reply.Array(n)
		c.Reply.Raw(found)
	}
	if string(c.Reply.Buf[start:]) == "*0\r\n" {
		c.Reply.Buf = c.Reply.Buf[:start]
		c.Reply.NullArray()
	}
}
