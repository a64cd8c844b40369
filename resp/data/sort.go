package data

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// SORT is a transaction that reads a collection and then the keys of its BY and GET patterns.

const ErrNotSortable = "ERR One or more scores can't be converted into double"

// SortSpecs returns SORT and SORT_RO.
func SortSpecs() []command.Spec {
	row := func(name, since, summary string, flags command.Flags) command.Spec {
		return command.Spec{
			Name: name, Arity: -2, Flags: flags | command.MovableKeys,
			Category: command.CatSet | command.CatSortedSet | command.CatList | command.CatDangerous,
			FirstKey: 1, LastKey: 1, KeyStep: 1, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Group: "generic", Since: since,
			Complexity: "O(N+M*log(M)) where N is the number of elements and M the number of those that are " +
				"returned; and one read for each BY and GET of an element",
			Summary: summary, MayWait: sortKey,
		}
	}
	sort := row("sort", "1.0.0", "Sorts the elements of a list, a set or a sorted set, and may store the result.",
		command.WriteFlag|
			command.DenyOOM).WithUsage("<key> [BY <pattern>] [LIMIT (<offset> <count>)] [(GET <pattern>) " +
		"...] [ASC|DESC] [ALPHA] [STORE <destination>]")
	sort.Target = sortTarget
	return []command.Spec{
		sort,
		row("sort_ro", "7.0.0", "Returns the sorted elements of a list, a set or a sorted set.", command.ReadOnly).
			WithUsage("<key> [BY <pattern>] [LIMIT (<offset> <count>)] [(GET <pattern>) ...] [ASC|DESC] [ALPHA]"),
	}
}

// sortOptions are the options of SORT.
type sortOptions struct {
	desc, alpha   bool
	by            []byte   // nil without one
	unsorted      bool     // keep the collection's order; set by any BY without a "*"
	gets          [][]byte // patterns, or "#"
	offset, limit int64    // limit is negative for none
	store         []byte   // nil without one
}

// sortTarget returns the index of the last STORE destination, or 0.
func sortTarget(args [][]byte) (at int) {
	for i := 2; i+1 < len(args); i++ {
		switch {
		case command.EqualFold(args[i], "limit"):
			i += 2
		case command.EqualFold(args[i], "by"), command.EqualFold(args[i], "get"):
			i++
		case command.EqualFold(args[i], "store"):
			i++
			at = i
		}
	}
	return at
}

// parseSort parses the options. On failure it writes the error reply.
func parseSort(r *command.Request) (o sortOptions, ok bool) {
	o.limit = -1
	for i := 2; i < len(r.Args); i++ {
		more := len(r.Args) - i - 1
		switch {
		case r.Is(i, "asc"):
			o.desc = false
		case r.Is(i, "desc"):
			o.desc = true
		case r.Is(i, "alpha"):
			o.alpha = true
		case r.Is(i, "limit") && more >= 2:
			o.offset, ok = r.Int(i + 1)
			if !ok {
				return o, false
			}
			o.limit, ok = r.Int(i + 2)
			if !ok {
				return o, false
			}
			i += 2
		case r.Is(i, "store") && more >= 1 && r.Spec().Name == "sort":
			i++
			o.store = r.Args[i]
		case r.Is(i, "by") && more >= 1:
			i++
			o.by = r.Args[i]
			pattern := bytes.Contains(o.by, []byte("*"))
			if pattern && !r.Handler.PermitAllKeys(r.Session, r.Args) {
				r.Fail("ERR BY option of SORT denied due to insufficient ACL permissions.")
				return o, false
			}
			o.unsorted = o.unsorted || !pattern
		case r.Is(i, "get") && more >= 1:
			i++
			if !r.Handler.PermitAllKeys(r.Session, r.Args) {
				r.Fail("ERR GET option of SORT denied due to insufficient ACL permissions.")
				return o, false
			}
			o.gets = append(o.gets, r.Args[i])
		default:
			r.Fail(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// window returns the half-open range of n elements that LIMIT leaves.
func (o *sortOptions) window(n int64) (from, to int64) {
	from = min(max(o.offset, 0), n)
	if o.limit >= 0 && o.limit < n-from {
		return from, from + o.limit
	}
	return from, n
}

// sortElement is an element with what it is sorted by.
type sortElement struct {
	value  []byte
	weight []byte // nil if the BY key is missing
	score  float64
}

// SORT key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]
func sortKey(r *command.Request) {
	o, ok := parseSort(r)
	if !ok {
		return
	}
	elements, of, ok := readElements(r, &o)
	if !ok {
		return
	}
	switch {
	case o.unsorted && of == object.Set && (o.store != nil || r.InTxn() && r.Txn.InScript()):
		// What is stored, or a script may store, must not depend on the layout of a set.
		o.by, o.alpha, o.unsorted = nil, true, false
	case o.unsorted && of != object.Set: // only the window was read
		o.offset = 0
		if o.desc {
			slices.Reverse(elements)
		}
	}
	if !o.unsorted && !sortElements(r, elements, &o) {
		return
	}
	from, to := o.window(int64(len(elements)))
	values, ok := sortedValues(r, elements[from:to], o.gets)
	switch {
	case !ok:
	case o.store != nil:
		storeSorted(r, o.store, values)
	default:
		r.Reply.Array(len(values))
		for _, v := range values {
			if v == nil {
				r.Reply.Null()
			} else {
				r.Reply.Bulk(v)
			}
		}
	}
}

// readElements reads a collection, which may not exist. On failure it writes the error reply.
func readElements(r *command.Request, o *sortOptions) (elements []sortElement, of object.Kind, ok bool) {
	args := [][]byte{[]byte("kindred.elements"), r.Args[1]}
	if o.unsorted {
		args = append(args, digitsOf(o.offset), digitsOf(o.limit), digitsOf(int64(count01(o.desc))))
	}
	read := r.Command(args...)
	if !r.ExecuteAll([]*cluster.Command{read}) {
		return nil, 0, false
	}
	n, rest, ok := command.Header(read.Reply)
	elements = make([]sortElement, 0, n)
	for i := range n {
		var value []byte
		value, rest, ok = command.BulkOf(rest)
		if !ok {
			break
		}
		if i == 0 {
			of = kindNamed(value)
			continue
		}
		elements = append(elements, sortElement{value: value, weight: value})
	}
	if !ok {
		r.Fail(command.ErrBadPart)
	}
	return elements, of, ok
}

// kindred.elements key [offset count descending] → [type, element ...], in the order of the collection, a sorted set's
// by score. The options select a window of a list or sorted set.
func exportElements(c *command.Call) {
	o := c.Lookup(c.Key(1))
	if o == nil {
		c.Reply.Array(0)
		return
	}
	of := o.Kind()
	if of != object.Set && of != object.ZSet && of != object.List {
		c.Fail(command.ErrWrongType)
		return
	}
	from, to, ok := parseWindow(c.Args[2:], o.Count(of))
	if !ok {
		c.Fail(command.ErrSyntax)
		return
	}
	replyList(c, -1, c.Reply.Array, func(add func()) {
		c.Reply.BulkString(of.String())
		add()
		switch {
		case of == object.Set:
			for el := range kind.All(o, of) {
				c.Reply.BulkString(el.Name)
				add()
			}
		case from == to:
		case of == object.ZSet:
			for s := range kind.Between(o, of, kind.AllSortKeys, false, from, to-from) {
				c.Reply.BulkString(s.Member())
				add()
			}
		default:
			kind.EachValue(o, from, to-from, func(value []byte) bool {
				c.Reply.Bulk(value)
				add()
				return true
			})
		}
	})
}

// parseWindow returns the half-open range of n elements that the options of kindred.elements select.
func parseWindow(args [][]byte, n int64) (from, to int64, ok bool) {
	if len(args) != 3 {
		return 0, n, len(args) == 0
	}
	offset, offsetOK := wire.ParseInt(args[0])
	limit, limitOK := wire.ParseInt(args[1])
	from, to = (&sortOptions{offset: offset, limit: limit}).window(n)
	if string(args[2]) == "1" {
		from, to = n-to, n-from
	}
	return from, to, offsetOK && limitOK
}

// sortElements sorts elements by value or by their BY keys. On failure it writes the error reply.
func sortElements(r *command.Request, elements []sortElement, o *sortOptions) bool {
	if o.by != nil {
		weights, ok := lookUp(r, elements, o.by)
		if !ok {
			return false
		}
		for i := range elements {
			elements[i].weight = weights[i]
		}
	}
	prefix := func(e sortElement) uint64 { return mem.PrefixOf(mem.AsString(e.weight)) }
	order := func(a, b sortElement) int {
		if c := cmp.Compare(count01(a.weight != nil), count01(b.weight != nil)); c != 0 {
			return c
		}
		return bytes.Compare(a.weight, b.weight)
	}
	if !o.alpha {
		for i := range elements {
			e := &elements[i]
			if e.weight == nil {
				continue
			}
			var ok bool
			e.score, ok = scoreOfText(e.weight)
			if !ok {
				r.Fail(ErrNotSortable)
				return false
			}
		}
		prefix = func(e sortElement) uint64 { return kind.ScoreKey(e.score) }
		order = func(a, b sortElement) int {
			return cmp.Or(cmp.Compare(a.score, b.score), bytes.Compare(a.value, b.value))
		}
	}
	sortInDirection(elements, o.desc, prefix, order)
	return true
}

// sortInDirection is mem.SortByPrefix in either direction. Equal elements keep their order.
func sortInDirection[T any](s []T, descending bool, prefix func(T) uint64, compare func(a, b T) int) {
	if descending {
		mem.SortByPrefix(s, func(e T) uint64 { return ^prefix(e) }, func(a, b T) int { return compare(b, a) })
	} else {
		mem.SortByPrefix(s, prefix, compare)
	}
}

// scoreOfText reads a number as SORT does: up to a zero byte, blanks before it are skipped, and an empty string is 0.
func scoreOfText(b []byte) (float64, bool) {
	b, _, _ = bytes.Cut(b, []byte{0})
	if len(b) == 0 {
		return 0, true
	}
	return kind.ParseScore(bytes.TrimLeft(b, " \t\n\v\f\r"))
}

func count01(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// sortedValues returns the values of the GET patterns for each element, or the elements if there are none. On failure
// it writes the error reply.
func sortedValues(r *command.Request, elements []sortElement, gets [][]byte) (values [][]byte, ok bool) {
	if len(gets) == 0 {
		for _, e := range elements {
			values = append(values, e.value)
		}
		return values, true
	}
	// Many patterns multiply the reply.
	const valueOverhead = 32
	size := len(elements) * len(gets) * valueOverhead
	if size > r.Handler.LongestReply {
		r.Fail(command.ErrReplyTooLong)
		return nil, false
	}
	values = make([][]byte, len(elements)*len(gets))
	for g, pattern := range gets {
		found, ok := lookUp(r, elements, pattern)
		if !ok {
			return nil, false
		}
		for i, v := range found {
			values[i*len(gets)+g] = v
			size += len(v)
		}
		if size > r.Handler.LongestReply {
			r.Fail(command.ErrReplyTooLong)
			return nil, false
		}
	}
	return values, true
}

// lookUpBatch is how many keys of a pattern are read together.
const lookUpBatch = 256

// lookUp returns the value of a BY or GET pattern for each element, nil if missing. On failure it writes the error
// reply.
func lookUp(r *command.Request, elements []sortElement, pattern []byte) (found [][]byte, ok bool) {
	found = make([][]byte, len(elements))
	if string(pattern) == "#" {
		for i := range elements {
			found[i] = elements[i].value
		}
		return found, true
	}
	before, after, ok := bytes.Cut(pattern, []byte("*"))
	if !ok {
		return found, true
	}
	after, field, _ := bytes.Cut(after, []byte("->"))
	if len(field) == 0 { // an arrow at the end is part of the name
		after = pattern[len(before)+1:]
	}
	for from := 0; from < len(elements); from += lookUpBatch {
		some := elements[from:min(from+lookUpBatch, len(elements))]
		commands := make([]*cluster.Command, len(some))
		for i := range some {
			key := slices.Concat(before, some[i].value, after)
			commands[i] = r.Command([]byte("get"), key)
			if len(field) > 0 {
				commands[i] = r.Command([]byte("hget"), key, field)
			}
		}
		r.Execute(commands...)
		for i, c := range commands {
			found[from+i], ok = lookedUp(r, c)
			if !ok {
				return nil, false
			}
		}
	}
	return found, true
}

// lookedUp is the value that a command has read. A key of another type counts as missing. On failure it writes the
// error reply.
func lookedUp(r *command.Request, c *cluster.Command) (value []byte, ok bool) {
	switch {
	case c.Err == nil && bytes.HasPrefix(c.Reply, []byte("-WRONGTYPE ")):
		return nil, true
	case c.Err != nil || (len(c.Reply) > 0 && c.Reply[0] == '-'):
		r.SendReply(c)
		return nil, false
	}
	value, _, ok = command.BulkOf(c.Reply)
	if !ok {
		r.Fail(command.ErrBadPart)
	}
	return value, ok
}

// storeSorted sets a key to a list, or deletes it if that is empty, and replies with the number of values.
func storeSorted(r *command.Request, key []byte, values [][]byte) {
	write := r.Command(append([][]byte{[]byte("kindred.items"), key}, values...)...)
	if r.ExecuteAll([]*cluster.Command{write}) {
		r.Reply.Raw(write.Reply)
	}
}

// kindred.items key [value ...] → the number of values
func storeItems(c *command.Call) {
	key, values := c.Key(1), c.Args[2:]
	if len(values) > 0 || c.Access.Object(key) != nil || c.Access.Expired(key) {
		e := c.Access.EditMany(key, len(values))
		if e == nil {
			return
		}
		kind.Clear(e)
		if len(values) > 0 {
			kind.Push(e, kind.Right, values...)
			e.Count(len(values))
		}
	}
	c.Reply.Int(int64(len(values)))
}
