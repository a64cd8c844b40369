package data

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/bits"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// The greatest limits that XCFGSET takes, as in Redis.
const (
	maxIdempotenceDuration = 86_400 // seconds
	maxIdempotenceSize     = 10_000
)

// parseProducer parses IDMP producer iid or IDMPAUTO producer at argument i, and returns where its last argument is. On
// failure it writes the error reply.
func parseProducer(c *command.Call, a *addition, i int) (last int, ok bool) {
	option, repeated := strings.ToUpper(string(c.Args[i])), a.producer != nil
	last = i + 1
	a.producer = c.Args[last]
	if option == "IDMP" {
		last++
		a.iid = c.Args[last]
	}
	switch {
	case repeated:
		c.Fail("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
	case len(a.producer) == 0:
		c.Fail("ERR syntax error, " + option + " requires a non-empty producer ID")
	case option == "IDMP" && len(a.iid) == 0:
		c.Fail("ERR syntax error, IDMP requires a non-empty idempotent ID")
	default:
		return last, true
	}
	return last, false
}

// contentIID is the idempotent ID that IDMPAUTO gives an entry; the order of its fields does not matter. It equals that
// of Redis, so that a producer's repeats are recognized across a move.
func contentIID(fields [][]byte) []byte {
	var sum, xor xxh3.Uint128
	var pair []byte
	for i := 0; i < len(fields); i += 2 {
		pair = binary.LittleEndian.AppendUint64(append(pair[:0], fields[i]...), uint64(len(fields[i])))
		pair = append(pair, fields[i+1]...)
		h := xxh3.Hash128(pair)
		sum.Lo, sum.Hi, xor.Lo, xor.Hi = sum.Lo+h.Lo, sum.Hi+h.Hi, xor.Lo^h.Lo, xor.Hi^h.Hi
	}
	iid := binary.LittleEndian.AppendUint64(nil, sum.Lo^bits.RotateLeft64(xor.Hi, 1))
	return binary.LittleEndian.AppendUint64(iid, sum.Hi^bits.RotateLeft64(xor.Lo, 1))
}

// replyDuplicate replies to an XADD that repeats a producer's message, and reports whether it is one.
//
// During a replay the master has already decided: it replicates a new message with its ID, and a duplicate with an
// asterisk. That holds even if the message has expired here by the time it is replayed.
func replyDuplicate(c *command.Call, o *object.Object, a *addition) bool {
	if a.producer == nil || !a.wholly || o == nil {
		return false
	}
	m, _ := kind.IdempotenceOf(o)
	id, known := m.Recall(o, a.producer, a.iid, c.Access.Now())
	if !known && !c.Access.Replays() {
		return false
	}
	m.Duplicates++
	m.Put(c.Access.Edit(c.Key(1)))
	c.Reply.BulkString(id.String())
	return true
}

// remember records a message in the command's stream, which was o.
func remember(c *command.Call, o *object.Object, message kind.Message) {
	m, _ := kind.IdempotenceOf(o)
	m.Remember(c.Access.Edit(c.Key(1)), o, message, c.Access.Now())
}

// noteAddition is noteEntry unless the XADD was a repeat.
func noteAddition(n *command.Notifier) {
	if k := n.Keys[0]; kind.HeadOf(n.Access.Object(k.Key)).Last != kind.HeadOf(k.Before).Last {
		noteEntry(n)
	}
}

// existingStream is the stream of argument 1, which must exist. On failure it writes the error reply.
func existingStream(c *command.Call) (o *object.Object, ok bool) {
	o, ok = readForUpdate(c, c.Key(1), object.Stream)
	if ok && o == nil {
		c.Fail(ErrNoKey)
		return nil, false
	}
	return o, ok
}

// XIDMPRECORD key producer iid id: records the message of an existing entry. Redis writes it to a rewritten AOF.
func xIdmpRecord(c *command.Call) {
	id, ok := ID(c, 4)
	if !ok {
		return
	}
	message := kind.Message{Producer: c.Args[2], IID: c.Args[3], ID: id}
	switch {
	case len(message.Producer) == 0:
		c.Fail("ERR producer ID must be non-empty")
		return
	case len(message.IID) == 0:
		c.Fail("ERR idempotent ID must be non-empty")
		return
	}
	o, ok := existingStream(c)
	if !ok {
		return
	}
	m, _ := kind.IdempotenceOf(o)
	switch recorded, known := m.Recall(o, message.Producer, message.IID, c.Access.Now()); {
	case !kind.HasEntry(o, id):
		c.Fail("ERR No such message in stream")
	case known && recorded != id:
		c.Fail("ERR IID already exists for this producer with a different stream ID")
	case known:
		c.Reply.SimpleString("OK")
	default:
		remember(c, o, message)
		c.Reply.SimpleString("OK")
	}
}

// XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]. Changing a limit forgets all messages.
func xCfgSet(c *command.Call) {
	o, ok := existingStream(c)
	if !ok {
		return
	}
	duration, size, failure := parseStreamConfig(c.Args[2:])
	if failure != "" {
		c.Fail(failure)
		return
	}
	m, _ := kind.IdempotenceOf(o)
	duration, size = cmp.Or(duration, m.Duration), cmp.Or(size, m.MaxSize)
	if duration != m.Duration || size != m.MaxSize {
		m.Configure(c.Access.Edit(c.Key(1)), o, duration, size)
	}
	c.Reply.SimpleString("OK")
}

// parseStreamConfig reads the options of XCFGSET; one that is absent is 0.
func parseStreamConfig(args [][]byte) (duration, size uint64, failure string) {
	if len(args) == 0 {
		return 0, 0, "ERR At least one parameter must be specified"
	}
	for ; len(args) > 0 && failure == ""; args = args[min(2, len(args)):] {
		switch more := len(args) > 1; {
		case more && command.EqualFold(args[0], "idmp-duration"):
			failure = parseStreamLimit(&duration, args[1], "IDMP-DURATION", maxIdempotenceDuration, "seconds")
		case more && command.EqualFold(args[0], "idmp-maxsize"):
			failure = parseStreamLimit(&size, args[1], "IDMP-MAXSIZE", maxIdempotenceSize, "entries")
		default:
			failure = command.ErrSyntax
		}
	}
	return duration, size, failure
}

func parseStreamLimit(limit *uint64, arg []byte, name string, maximum int64, unit string) (failure string) {
	switch n, ok := wire.ParseInt(arg); {
	case *limit != 0:
		return "ERR " + name + " specified multiple times"
	case !ok:
		return command.ErrNotInteger
	case n < 1 || n > maximum:
		return fmt.Sprintf("ERR %s must be between 1 and %d %s", name, maximum, unit)
	default:
		*limit = uint64(n)
		return ""
	}
}

// idempotenceFields is how many fields idempotenceInfo shows. Clients of Redis 7 refuse fields that they do not know,
// so a stream shows them only once it has been configured or had a message.
func idempotenceFields(o *object.Object) int {
	if _, used := kind.IdempotenceOf(o); used {
		return 6
	}
	return 0
}

// idempotenceInfo writes the state of a stream's producers for XINFO STREAM.
func idempotenceInfo(c *command.Call, o *object.Object) {
	m, used := kind.IdempotenceOf(o)
	if !used {
		return
	}
	producers, messages := m.Count(o, c.Access.Now())
	infoInt(c, "idmp-duration", int64(m.Duration))
	infoInt(c, "idmp-maxsize", int64(m.MaxSize))
	infoInt(c, "pids-tracked", producers)
	infoInt(c, "iids-tracked", messages)
	infoInt(c, "iids-added", int64(m.Added))
	infoInt(c, "iids-duplicates", int64(m.Duplicates))
}
