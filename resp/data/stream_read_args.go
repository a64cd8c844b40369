package data

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// streamRead are the arguments of XREAD or XREADGROUP.
type streamRead struct {
	group, consumer []byte     // nil without GROUP
	count           int64      // for each stream; 0 for no limit
	total           entryLimit // MAXCOUNT and MAXSIZE, for all streams together
	noAck           bool
	block           int64 // milliseconds, -1 for not at all
	minIdle         int64 // of CLAIM, in milliseconds; -1 without it
	keys, from      [][]byte
	options         [][]byte // with BLOCK, the other arguments before the keys
	// failure is the error in the ID of the last key, reported unless an earlier key fails. Keys after it are dropped.
	failure string
}

const streamReadUsage = "[COUNT <count>] [MAXCOUNT <maxcount>] [MAXSIZE <maxsize>] [BLOCK <milliseconds>]"

const (
	errUnbalanced = "ERR Unbalanced '%s' list of streams: for each stream key %s must be specified."
	errOnlyNew    = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> " +
		"option."
	errSymbolicID = "ERR The %[1]s ID is meaningless in the context of XREADGROUP: you want to read the history of " +
		"this consumer by " +
		"specifying a proper ID, or use the > ID to get new messages. The %[1]s ID would just return an empty " +
		"result set."
)

// parseStreamRead parses the arguments. On failure it writes the error reply.
func parseStreamRead(r *command.Request, grouped bool) (s streamRead, ok bool) {
	s.block, s.minIdle = -1, -1
	next := 0 // the first argument that s.options lacks
	for i := 1; i < len(r.Args); i++ {
		more := len(r.Args) - 1 - i
		switch {
		case more > 0 && r.Is(i, "block"):
			s.options, next = append(s.options, r.Args[next:i]...), i+2
			i++
			if !blockTime(r, &s, i) {
				return s, false
			}
		case more > 0 && r.Is(i, "claim"):
			i++
			if failure := s.parseClaim(r.Args[i], grouped); failure != "" {
				r.Fail(failure)
				return s, false
			}
		case more > 0 && (r.Is(i, "count") || r.Is(i, "maxcount") || r.Is(i, "maxsize")):
			if !s.parseLimit(r, i) {
				return s, false
			}
			i++
		case more > 0 && r.Is(i, "streams"):
			if next > 0 {
				s.options = append(s.options, r.Args[next:i+1]...)
			}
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

// parseLimit reads COUNT, MAXCOUNT or MAXSIZE at a position, and its value.
func (s *streamRead) parseLimit(r *command.Request, i int) bool {
	switch n, ok := r.Int(i + 1); {
	case !ok:
		return false
	case r.Is(i, "count"):
		s.count = max(0, n)
	case n <= 0:
		r.Fail("ERR " + strings.ToUpper(string(r.Args[i])) + " must be a positive integer")
		return false
	case r.Is(i, "maxcount"):
		s.total.count = n
	default:
		s.total.bytes = n
	}
	return true
}

// parseClaim reads the argument of CLAIM.
func (s *streamRead) parseClaim(arg []byte, grouped bool) (failure string) {
	switch n, ok := wire.ParseInt(arg); {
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
	s.block, ok = wire.ParseInt(r.Args[i])
	switch {
	case !ok:
		r.Fail("ERR timeout is not an integer or out of range")
	case s.block < 0:
		r.Fail("ERR timeout is negative")
		ok = false
	case s.block > math.MaxInt64-r.Handler.Now().UnixMilli():
		r.Fail(ErrTimeoutRange)
		ok = false
	}
	s.block = min(s.block, math.MaxInt64/int64(time.Millisecond))
	return ok
}

// streams parses the arguments after STREAMS: keys, and as many IDs.
func streams(r *command.Request, s *streamRead, args [][]byte, grouped bool) bool {
	switch {
	case len(args)%2 == 1:
		name, ids := "xread", "an ID, '+', or '$'"
		if grouped {
			name, ids = "xreadgroup", "an ID or '>'"
		}
		r.Fail(fmt.Sprintf(errUnbalanced, name, ids))
		return false
	case grouped && s.group == nil:
		r.Fail("ERR Missing GROUP option for XREADGROUP")
		return false
	case s.total.count > 0 && s.total.count < s.count:
		r.Fail("ERR MAXCOUNT must be greater than or equal to COUNT")
		return false
	}
	s.keys, s.from = args[:len(args)/2], args[len(args)/2:]
	for i, from := range s.from {
		_, isID := parseID(from, 0)
		switch {
		case grouped && isSymbolicID(from):
			s.failure = fmt.Sprintf(errSymbolicID, from)
		case !grouped && string(from) == ">":
			s.failure = errOnlyNew
		case !isID && !isSymbolicID(from) && string(from) != ">":
			s.failure = errStreamID
		default:
			continue
		}
		s.keys, s.from = s.keys[:i+1], s.from[:i+1]
		break
	}
	return true
}

// isOneCommand reports whether a single internal command does all the work.
func (s *streamRead) isOneCommand() bool {
	return s.failure == "" && len(s.keys) == 1 && !isSymbolicID(s.from[0])
}

// isSymbolicID reports whether an ID is $ (after the last ID) or + (the last entry).
func isSymbolicID(id []byte) bool { return string(id) == "$" || string(id) == "+" }
