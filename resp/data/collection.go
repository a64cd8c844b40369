package data

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// Helpers shared by the commands on collections.

const (
	errOutOfRange = "ERR value is out of range"
	errMinInt64   = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
)

// read looks up a key of a type for reading. o is nil if the key does not exist. On failure it writes the error reply.
func read(c *command.Call, key object.Key, k object.Kind) (o *object.Object, ok bool) {
	o = c.Lookup(key)
	return o, isKind(c, o, k)
}

// replyFlag replies with 1 or 0.
func replyFlag(c *command.Call, yes bool) {
	if yes {
		c.Reply.Int(1)
		return
	}
	c.Reply.Int(0)
}

// readForUpdate is read for a command that goes on to change the key.
func readForUpdate(c *command.Call, key object.Key, k object.Kind) (o *object.Object, ok bool) {
	o = c.Access.Object(key)
	return o, isKind(c, o, k)
}

func isKind(c *command.Call, o *object.Object, k object.Kind) bool {
	if o != nil && o.Kind() != k {
		c.Fail(command.ErrWrongType)
		return false
	}
	return true
}

// begin returns the edit that adds to a collection or creates it. Call it once per command: for a key with a
// deadline, it takes time in proportion to the changes so far.
func begin(c *command.Call, key object.Key) *object.Edit {
	e := c.Access.Edit(key)
	kind.Begin(e)
	return e
}

// End finishes a removal of elements. If none is left, the key and its deadline are deleted.
func End(c *command.Call, key object.Key) {
	if e := c.Access.Edited(key); e != nil {
		kind.End(e)
	}
}

// count is the number of elements of a collection that may not exist.
func count(o *object.Object, k object.Kind) int64 {
	if o == nil {
		return 0
	}
	return o.Count(k)
}

// scanOf runs one call of HSCAN, SSCAN or ZSCAN. The cursor is the position of the first element to return. Elements
// with the same position are returned together, and as in Redis a small collection is returned in one call.
//
// An element's position never changes, so a full iteration returns every element that exists throughout it.
//
// with writes an element as the given number of values, or as one if only names are requested.
func scanOf(c *command.Call, k object.Kind, values int, with func(o *object.Object, el kind.Element, named bool)) {
	cursor, ok := parseCursor(c.Args[2])
	if !ok {
		c.Fail(ErrCursor)
		return
	}
	if signed := int64(cursor); signed < 0 && signed >= math.MinInt32 {
		cursor = uint64(uint32(signed)) // the client has kept it in a signed 32-bit integer
	}
	o, ok := read(c, c.Key(1), k)
	if !ok {
		return
	}
	s := fieldScan{}
	if o != nil {
		s, ok = parseFieldScan(c, k)
		if !ok {
			return
		}
	}
	if s.named {
		values = 1
	}
	next := uint64(0)
	n, found := gather(c, func(add func()) {
		if o == nil || cursor > math.MaxUint32 {
			return
		}
		visit := func(el kind.Element) bool {
			if glob.Match(s.pattern, el.Name) {
				with(o, el, s.named)
				add()
			}
			return true
		}
		if cursor == 0 && kind.Compact(o, k, visit) {
			return
		}
		all := o // expired fields count toward the limit, which bounds the work of a call
		if o.Outline != nil && o.Outline.Hidden != nil && k == object.Hash {
			all = o.Hiding(nil)
		}
		for el := range kind.Elements(all, k, kind.ElementHash(cursor)) {
			s.limit--
			if s.limit < 0 && uint64(el.Hash) != next && o.Outline.External() {
				next = uint64(el.Hash)
				return
			}
			next = uint64(el.Hash)
			if all == o || kind.HasField(o, []byte(el.Name)) {
				visit(el)
			}
		}
		next = 0
	})
	c.Reply.Array(2)
	c.Reply.BulkString(strconv.FormatUint(next, 10))
	c.Reply.Array(n * values)
	c.Reply.Raw(found)
}

// replyList writes a header and then the elements that body appends. body calls add once per element. known is their
// number, or negative if unknown: body may then be called twice, and must do the same both times.
//
// A reply that scans many cells or bytes is not built in memory. It is sent in pages during the scan.
func replyList(c *command.Call, known int64, header func(n int), body func(add func())) {
	if known > 0 && !c.Access.MayScan(int(known)) {
		header(0) // the command runs again
		return
	}
	if !pageable(c) {
		listInPlace(c, max(0, int(known)), header, body)
		return
	}
	n := int(known)
	if known < 0 {
		n = counted(c, body)
	}
	header(n)
	body(func() {
		n--
		sendFullPage(c)
	})
	if n != 0 && c.Access.Refused() == nil {
		panic("data: a list reply differs from its announced length")
	}
}

// pageable reports whether the reply so far may be sent while the command runs.
func pageable(c *command.Call) bool { return c.Command.Pageable() && c.Gathering == 0 }

func sendFullPage(c *command.Call) {
	if len(c.Reply.Buf) >= cluster.PageBytes && pageable(c) {
		c.Command.Page(c.Reply.Buf)
		c.Reply.Buf = mem.Grow(nil, pageCapacity)
	}
}

// listInPlace appends the elements after a header for the expected count. If concurrent writes have changed the count,
// it rewrites the header and moves the elements.
func listInPlace(c *command.Call, expected int, header func(n int), body func(add func())) {
	start := len(c.Reply.Buf)
	header(expected)
	at, n := len(c.Reply.Buf), 0
	c.Gathering++
	body(func() {
		n++
		if n == 1 && expected > 1 {
			// Assume that the other elements are about as long as the first.
			c.Reply.Buf = mem.Grow(c.Reply.Buf, min(expected*(len(c.Reply.Buf)-at), maxExpected))
		} else if len(c.Reply.Buf) > maxExpected { // append would grow it by a copy that cannot be preempted
			c.Reply.Buf = mem.GrowShared(c.Reply.Buf, maxExpected)
		}
	})
	c.Gathering--
	if end := len(c.Reply.Buf); n != expected {
		header(n)
		written := append(make([]byte, 0, 32), c.Reply.Buf[end:]...)
		c.Reply.Buf = slices.Replace(c.Reply.Buf[:end], start, at, written...)
	}
}

// pageCapacity is a page plus space for the element that overflows it.
const pageCapacity = cluster.PageBytes + cluster.PageBytes/8

// maxExpected bounds the memory preallocated for elements.
const maxExpected = 64 << 10

// counted returns how often body calls add, and discards what it writes.
func counted(c *command.Call, body func(add func())) (n int) {
	before := c.Reply.Buf
	c.Reply.Buf = nil
	c.Gathering++
	defer func() { c.Gathering-- }()
	body(func() {
		n++
		if len(c.Reply.Buf) >= cluster.PageBytes {
			c.Reply.Buf = c.Reply.Buf[:0]
		}
	})
	c.Reply.Buf = before
	return n
}

// exactCount returns the number of elements that a full scan yields, or -1 if some may be hidden and only the scan can
// count them.
func exactCount(o *object.Object, k object.Kind) int64 {
	if o != nil && o.HasAttributes(k) {
		return -1
	}
	return count(o, k)
}

// gather captures what body appends to the reply and counts its calls of add, so that the caller can write a header
// first. Because of concurrent writes, the count is only known after all elements are read.
func gather(c *command.Call, body func(add func())) (n int, found []byte) {
	before := c.Reply.Buf
	c.Reply.Buf = nil
	c.Gathering++
	body(func() { n++ })
	c.Gathering--
	found, c.Reply.Buf = c.Reply.Buf, before
	return n, found
}

// randomElement replies with the name of one random element or null, or fails if that takes more than limit bytes.
func randomElement(c *command.Call, k object.Kind, limit int) {
	start := len(c.Reply.Buf)
	switch o, ok := read(c, c.Key(1), k); {
	case !ok:
	case o == nil:
		c.Reply.Null()
	default:
		for el := range kind.Draw(c.Rand(), o, k, 1, false) {
			c.Reply.BulkString(el.Name)
		}
		if len(c.Reply.Buf)-start > limit {
			c.Reply.Buf = c.Reply.Buf[:start]
			c.Fail(command.ErrReplyTooLong)
		}
	}
}

// drawn is the elements of a random reply. They are kept in pages, since growing one buffer would need twice its size.
type drawn struct {
	n, bytes int
	pages    [][]byte
}

// longestDrawn returns a limit in bytes that is ample for a random sample.
func longestDrawn(c *command.Call) int { return min(c.LongestReply(), c.Handler.LongestReply/8) }

// gatherDrawn is gather for random elements, which may repeat. body must stop when add reports false. If the reply is
// too long, it writes the error reply and ok is false.
func gatherDrawn(c *command.Call, body func(add func() (more bool))) (d drawn, ok bool) {
	maximum := longestDrawn(c)
	n, last := gather(c, func(add func()) {
		body(func() bool {
			add()
			if page := c.Reply.Buf; len(page) >= cluster.PageBytes {
				d.pages, d.bytes, c.Reply.Buf = append(d.pages, bytes.Clone(page)), d.bytes+len(page), page[:0]
			}
			return d.bytes+len(c.Reply.Buf) <= maximum
		})
	})
	if d.bytes+len(last) > maximum {
		c.Fail(command.ErrReplyTooLong)
		return drawn{}, false
	}
	return drawn{n, d.bytes + len(last), append(d.pages, last)}, true
}

// send appends the elements to the reply.
func (d drawn) send(c *command.Call) {
	if !pageable(c) {
		c.Reply.Buf = mem.GrowShared(c.Reply.Buf, d.bytes)
	}
	for i, page := range d.pages {
		c.Reply.Raw(page)
		d.pages[i] = nil
		sendFullPage(c)
	}
}

// fieldScan holds the options of HSCAN, SSCAN or ZSCAN.
type fieldScan struct {
	limit   int
	pattern string
	named   bool // return names only
}

// parseFieldScan parses those options. On failure it writes the error reply.
func parseFieldScan(c *command.Call, k object.Kind) (s fieldScan, ok bool) {
	s.limit, s.pattern = 10, "*"
	for i := 3; i < len(c.Args); i++ {
		more := i+1 < len(c.Args)
		switch {
		case more && c.Is(i, "count"):
			i++
			n, ok := c.Int(i)
			if !ok {
				return s, false
			}
			if n < 1 {
				c.Fail(command.ErrSyntax)
				return s, false
			}
			s.limit = int(min(n, maxScanCount))
		case more && c.Is(i, "match"):
			i++
			s.pattern = string(c.Args[i])
			if err := glob.Check(s.pattern); err != nil {
				c.Fail("ERR " + err.Error())
				return s, false
			}
		case c.Is(i, "novalues") && k != object.Hash:
			c.Fail("ERR NOVALUES option can only be used in HSCAN")
			return s, false
		case c.Is(i, "noscores") && k != object.ZSet:
			c.Fail("ERR NOSCORES option can only be used in ZSCAN")
			return s, false
		case c.Is(i, "novalues"), c.Is(i, "noscores"):
			s.named = true
		default:
			c.Fail(command.ErrSyntax)
			return s, false
		}
	}
	return s, true
}

// maxRandom bounds the size of a random sample, which may exceed the collection's.
const maxRandom = 16 << 20

// popCount parses the optional count of a pop. Without it, single is set and n is 1. On failure it writes the error
// reply.
func popCount(c *command.Call) (n int64, single, ok bool) {
	switch len(c.Args) {
	case 2:
		return 1, true, true
	case 3:
		n, ok = wire.ParseInt(c.Args[2])
		if ok && n >= 0 {
			return n, false, true
		}
		c.Fail(command.ErrPositive)
	default:
		c.Fail(command.ErrSyntax)
	}
	return 0, false, false
}

// randomCount parses the count of a command that draws elements. On failure it writes the error reply.
func randomCount(c *command.Call, i int) (n int64, ok bool) {
	n, ok = c.Int(i)
	switch {
	case !ok:
	case n == math.MinInt64:
		c.Fail(errMinInt64)
		return 0, false
	case n < -maxRandom:
		c.Fail(errOutOfRange)
		return 0, false
	}
	return n, ok
}
