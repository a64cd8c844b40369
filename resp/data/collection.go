package data

import (
	"math"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// What the commands on hashes and sets have in common.

const (
	errOutOfRange = "ERR value is out of range"
	errLeast      = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
)

// read looks a key up for a read of a type. o is nil when it does not exist; without ok the error is the reply.
func read(c *command.Call, key object.Key, k object.Kind) (o *object.Object, ok bool) {
	o = c.Lookup(key)
	return o, isKind(c, o, k)
}

// truth replies with 1 or 0.
func truth(c *command.Call, yes bool) {
	if yes {
		c.Reply.Int(1)
		return
	}
	c.Reply.Int(0)
}

// look is read for a command that looks in order to change the key.
func look(c *command.Call, key object.Key, k object.Kind) (o *object.Object, ok bool) {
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

// begin is the edit that adds to a collection, or makes one.
func begin(c *command.Call, key object.Key) *object.Edit {
	e := c.Access.Edit(key)
	kind.Begin(e)
	return e
}

// End ends the removal of elements: with the last of them the key goes, its deadline too.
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

// scanOf is a step of HSCAN or SSCAN: the elements from the cursor, which is the place of the first of them. Elements at one
// place belong to one step. A small collection is one step, as it is in Redis.
//
// An element that is there during a whole iteration is given in it, for its place never changes.
//
// with replies with an element, in so many values, or in one when only names are asked for.
func scanOf(c *command.Call, k object.Kind, values int, with func(o *object.Object, el *kind.Element, named bool)) {
	cursor, ok := parseCursor(c.Args[2])
	if !ok {
		c.Fail(ErrCursor)
		return
	}
	o, ok := read(c, c.Key(1), k)
	if !ok {
		return
	}
	s := fieldScan{}
	if o != nil {
		if s, ok = parseFieldScan(c, k); !ok {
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
		elements := kind.Elements(o, k, kind.Place(cursor))
		if o.Outline == nil {
			s.limit = math.MaxInt
		}
		if cursor == 0 {
			if all, ok := kind.Compact(o, k); ok {
				elements, s.limit = slices.Values(all), math.MaxInt
			}
		}
		for el := range elements {
			if s.limit--; s.limit < 0 && uint64(el.Place) != next {
				next = uint64(el.Place)
				return
			}
			next = uint64(el.Place)
			if glob.Match(s.pattern, el.Name) {
				with(o, &el, s.named)
				add()
			}
		}
		next = 0
	})
	c.Reply.Array(2)
	c.Reply.BulkString(strconv.FormatUint(next, 10))
	c.Reply.Array(n * values)
	c.Reply.Raw(found)
}

// replyList replies with what body appends, behind a header that tells how often body calls add. known is how often that is, or
// negative where it is found out: body is then called twice when the reply is long. Both times it must do the same.
//
// A reply that takes a walk over many rows is not made in memory: it goes out while the walk goes on.
func replyList(c *command.Call, known int64, header func(n int), body func(add func())) {
	if !c.Command.Pageable() || c.Gathering > 0 {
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
		if len(c.Reply.Buf) >= cluster.PageBytes {
			c.Command.Page(c.Reply.Buf)
			c.Reply.Buf = frontend.Grow(nil, pageRoom)
		}
	})
	if n != 0 && c.Access.Failed() == nil {
		panic("command: a list is not as long as it was said to be")
	}
}

// listInPlace appends the elements behind the header that is expected. When there are more or fewer, for others write meanwhile,
// the header is made anew and the elements are moved.
func listInPlace(c *command.Call, expected int, header func(n int), body func(add func())) {
	start := len(c.Reply.Buf)
	header(expected)
	at, n := len(c.Reply.Buf), 0
	c.Gathering++
	body(func() {
		if n++; n == 1 && expected > 1 {
			// The others are about as long as the first.
			c.Reply.Buf = frontend.Grow(c.Reply.Buf, min(expected*(len(c.Reply.Buf)-at), maxExpected))
		}
	})
	c.Gathering--
	if n != expected {
		elements := slices.Clone(c.Reply.Buf[at:])
		c.Reply.Buf = c.Reply.Buf[:start]
		header(n)
		c.Reply.Raw(elements)
	}
}

// pageRoom is a page and the element that goes beyond it.
const pageRoom = cluster.PageBytes + cluster.PageBytes/8

// maxExpected bounds the memory that is taken for elements before they are read.
const maxExpected = 64 << 10

// counted is how often body calls add. What it replies with is dropped.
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

// exactly is how many elements a walk over all of a type shows, negative when that takes the walk: some may be hidden.
func exactly(o *object.Object, k object.Kind) int64 {
	if o != nil && o.HasAttributes(k) {
		return -1
	}
	return count(o, k)
}

// gather returns what body appends to the reply, for something to go before it, and how often body calls add. How many
// elements there are is known when all were read, for others may write meanwhile.
func gather(c *command.Call, body func(add func())) (n int, found []byte) {
	before := c.Reply.Buf
	c.Reply.Buf = nil
	c.Gathering++
	body(func() { n++ })
	c.Gathering--
	found, c.Reply.Buf = c.Reply.Buf, before
	return n, found
}

// gatherDrawn is gather for elements that may be drawn again and again; body ends when add reports false. Without ok they have become too
// long a reply, and the error is the reply.
func gatherDrawn(c *command.Call, body func(add func() (more bool))) (n int, found []byte, ok bool) {
	most := min(c.LongestReply(), c.Handler.LongestReply/8) // nobody needs that much at random
	n, found = gather(c, func(add func()) {
		body(func() bool {
			add()
			return len(c.Reply.Buf) <= most
		})
	})
	if len(found) > most {
		c.Fail(command.ErrReplyTooLong)
		return 0, nil, false
	}
	return n, found, true
}

// fieldScan is what stands behind the cursor of HSCAN, SSCAN or ZSCAN.
type fieldScan struct {
	limit   int
	pattern string
	named   bool // the names alone are asked for
}

// parseFieldScan reads it. Without ok the error is the reply.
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

// maxRandom bounds how many elements a command draws, which may be more than there are.
const maxRandom = 16 << 20

// popCount reads the count of a command that pops elements, which may be left out: alone, one is popped. Without ok the error is the
// reply.
func popCount(c *command.Call) (n int64, alone, ok bool) {
	switch len(c.Args) {
	case 2:
		return 1, true, true
	case 3:
		if n, ok = command.ParseInt(c.Args[2]); ok && n >= 0 {
			return n, false, true
		}
		c.Fail(command.ErrPositive)
	default:
		c.Fail(command.ErrSyntax)
	}
	return 0, false, false
}

// randomCount reads the count of a command that draws elements. Without ok the error is the reply.
func randomCount(c *command.Call, i int) (n int64, ok bool) {
	n, ok = c.Int(i)
	switch {
	case !ok:
	case n == math.MinInt64:
		c.Fail(errLeast)
		return 0, false
	case n < -maxRandom:
		c.Fail(errOutOfRange)
		return 0, false
	}
	return n, ok
}
