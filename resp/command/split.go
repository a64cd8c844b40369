package command

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// Part is what one slot answered to its part of a command.
type Part struct {
	// Reply is the part's reply, which is no error.
	Reply []byte
	// Keys are the places that the part's keys have among the keys of the whole command, ascending.
	Keys []int

	Args [][]byte
	Slot object.Slot
}

// Merge puts together the replies to the parts of a command, which together have all its keys.
type Merge func(w *resp.Writer, parts []Part)

// Split divides a command whose keys are in several slots. Each part has the name and, in their order, the keys of one
// slot with the arguments that follow them.
func Split(spec *Spec, args [][]byte) []Part {
	first, last, step := spec.Keys(args)
	type place struct {
		slot object.Slot
		key  int
	}
	places := make([]place, 0, (last-first)/step+1)
	for i := first; i <= last; i += step {
		places = append(places, place{object.SlotOf(args[i]), len(places)})
	}
	slices.SortFunc(places, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.slot, b.slot), cmp.Compare(a.key, b.key))
	})
	count := 0
	for i, p := range places {
		if i == 0 || p.slot != places[i-1].slot {
			count++
		}
	}
	// All parts share two arrays; each has its stretch of them.
	parts := make([]Part, 0, count)
	words := make([][]byte, 0, count*first+len(places)*step)
	keys := make([]int, 0, len(places))
	fromWord, fromKey := 0, 0
	for i, p := range places {
		if i == 0 || p.slot != places[i-1].slot {
			fromWord, fromKey = len(words), len(keys)
			words = append(words, args[:first]...)
			parts = append(parts, Part{Slot: p.slot})
		}
		at := first + p.key*step
		words = append(words, args[at:min(at+step, len(args))]...)
		keys = append(keys, p.key)
		part := &parts[len(parts)-1]
		part.Args, part.Keys = words[fromWord:len(words):len(words)], keys[fromKey:len(keys):len(keys)]
	}
	return parts
}

// ErrBadPart is the reply when a part's reply is not of the form that its command has on every node of this version.
const ErrBadPart = "ERR a node gave a reply of another form"

// MergeParts is the reply of a command by those of its parts. An error of any part is the reply.
func MergeParts(spec *Spec, parts []Part, proto uint8) []byte {
	for _, part := range parts {
		if part.Reply[0] == '-' || len(parts) == 1 {
			return part.Reply
		}
	}
	w := resp.Writer{Proto: proto}
	spec.Merge(&w, parts)
	return w.Buf
}

// MergeSum adds integers, as for DEL and EXISTS.
func MergeSum(w *resp.Writer, parts []Part) {
	var sum int64
	for _, p := range parts {
		n, _, ok := Header(p.Reply)
		if !ok || p.Reply[0] != ':' {
			w.Error(ErrBadPart)
			return
		}
		sum += int64(n)
	}
	w.Int(sum)
}

// MergeOK answers OK, as for MSET.
func MergeOK(w *resp.Writer, _ []Part) { w.SimpleString("OK") }

// MergeArrays makes one array of arrays with one element for each key, as for MGET.
func MergeArrays(w *resp.Writer, parts []Part) {
	count := 0
	for _, p := range parts {
		count += len(p.Keys)
	}
	elements := make([][]byte, count)
	for _, p := range parts {
		n, rest, ok := Header(p.Reply)
		if !ok || n != len(p.Keys) || p.Reply[0] != '*' {
			w.Error(ErrBadPart)
			return
		}
		for _, key := range p.Keys {
			if elements[key], rest, ok = FirstReply(rest); !ok {
				w.Error(ErrBadPart)
				return
			}
		}
	}
	w.Array(count)
	for _, e := range elements {
		w.Raw(e)
	}
}

// Header reads the number of a reply's first line, 0 when it has none, and what is behind the line.
func Header(reply []byte) (n int, rest []byte, ok bool) {
	line, rest, ok := bytes.Cut(reply, []byte("\r\n"))
	if !ok || len(line) == 0 {
		return 0, nil, false
	}
	number, _ := ParseInt(line[1:]) // a status or an error is no number
	return int(number), rest, true
}

// FirstReply cuts the first of some encoded values.
func FirstReply(b []byte) (first, rest []byte, ok bool) {
	n, rest, ok := Header(b)
	if !ok {
		return nil, nil, false
	}
	values := 0
	switch b[0] {
	case '$', '=', '!':
		if n >= 0 && n+2 > len(rest) {
			return nil, nil, false
		}
		if n >= 0 {
			rest = rest[n+2:]
		}
	case '*', '~', '>':
		values = n
	case '%', '|':
		values = 2 * n
	}
	for range values {
		if _, rest, ok = FirstReply(rest); !ok {
			return nil, nil, false
		}
	}
	return b[:len(b)-len(rest)], rest, true
}
