package data

import (
	"bytes"
	"math"
	"strconv"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/resp/command"
)

const (
	errStreamID    = "ERR Invalid stream ID specified as stream command argument"
	errSmallID     = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
	errExhausted   = "ERR The stream has exhausted the last possible ID, unable to add more items"
	errStreamStart = "ERR invalid start ID for the interval"
	errStreamEnd   = "ERR invalid end ID for the interval"
)

// maxIDText bounds the length of an ID argument.
const maxIDText = 127

// parseID parses an ID of the form ms or ms-seq. The first form gets the sequence number seq.
func parseID(arg []byte, seq uint64) (id kind.StreamID, ok bool) {
	if len(arg) > maxIDText {
		return id, false
	}
	ms, rest, two := bytes.Cut(arg, []byte{'-'})
	id.MS, ok = parseUnsigned(ms)
	if !ok {
		return id, false
	}
	id.Seq = seq
	if two {
		id.Seq, ok = parseUnsigned(rest)
	}
	return id, ok
}

func parseUnsigned(b []byte) (uint64, bool) {
	if len(b) == 0 || b[0] < '0' || b[0] > '9' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b), 10, 64)
	return n, err == nil
}

// parseBound is parseID that also takes - and + for the smallest and the greatest ID.
func parseBound(arg []byte, seq uint64) (kind.StreamID, bool) {
	switch string(arg) {
	case "-":
		return kind.StreamID{}, true
	case "+":
		return kind.MaxStreamID, true
	default:
		return parseID(arg, seq)
	}
}

// ID parses argument i as a stream ID. On failure it writes the error reply.
func ID(c *command.Call, i int) (kind.StreamID, bool) {
	id, ok := parseID(c.Args[i], 0)
	if !ok {
		c.Fail(errStreamID)
	}
	return id, ok
}

// ids reads all arguments from one on as IDs.
func ids(c *command.Call, i int) (ids []kind.StreamID, ok bool) {
	for ; i < len(c.Args); i++ {
		id, ok := ID(c, i)
		if !ok {
			return nil, false
		}
		ids = append(ids, id)
	}
	return ids, true
}

// rangeStart parses the first ID of a range, which is exclusive after a parenthesis. On failure it writes the error
// reply.
func rangeStart(c *command.Call, i int) (id kind.StreamID, ok bool) {
	arg := c.Args[i]
	if len(arg) == 0 || arg[0] != '(' {
		id, ok = parseBound(arg, 0)
		if !ok {
			c.Fail(errStreamID)
		}
		return id, ok
	}
	id, ok = parseID(arg[1:], 0)
	if !ok {
		c.Fail(errStreamID)
		return id, false
	}
	id, ok = id.Next()
	if !ok {
		c.Fail(errStreamStart)
	}
	return id, ok
}

// rangeEnd is rangeStart for the last ID of a range.
func rangeEnd(c *command.Call, i int) (id kind.StreamID, ok bool) {
	arg := c.Args[i]
	if len(arg) == 0 || arg[0] != '(' {
		id, ok = parseBound(arg, math.MaxUint64)
		if !ok {
			c.Fail(errStreamID)
		}
		return id, ok
	}
	id, ok = parseID(arg[1:], math.MaxUint64)
	if !ok {
		c.Fail(errStreamID)
		return id, false
	}
	id, ok = id.Previous()
	if !ok {
		c.Fail(errStreamEnd)
	}
	return id, ok
}
