package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/kind"
)

// mismatch is a part of a subject that differs, and what each side has there.
type mismatch struct{ what, redis, kindred string }

// differ compares two replies.
func differ(what string, ofRedis, ofKindred any) *mismatch {
	if a, b := summary(ofRedis), summary(ofKindred); a != b {
		return &mismatch{what, a, b}
	}
	return nil
}

const (
	missing = "missing"
	// previewBytes is how much of a long string its summary shows.
	previewBytes = 24
)

// summary is a short text that is equal for equal replies. Long strings are represented by length and hash.
func summary(reply any) string {
	switch v := reply.(type) {
	case nil:
		return missing
	case []byte:
		if len(v) <= 2*previewBytes {
			return strconv.Quote(string(v))
		}
		return fmt.Sprintf("%q... (%d bytes, hash %016x)", v[:previewBytes], len(v), xxh3.Hash(v))
	case []any:
		parts := make([]string, len(v))
		for i, element := range v {
			parts[i] = summary(element)
		}
		text := strings.Join(parts, " ")
		if len(text) > 4*previewBytes {
			text = fmt.Sprintf("%.*s... (hash %016x)", 2*previewBytes, text, xxh3.HashString(text))
		}
		return "[" + text + "]"
	default:
		return fmt.Sprint(v)
	}
}

// valueTypes has for each type the comparison of its elements, and the command that counts them. Elements of the Redis
// are looked up in the cluster, so the count is what shows that the cluster has no others.
var valueTypes = map[string]struct {
	elements func(*probe) *mismatch
	count    string
}{
	"string": {(*probe).compareString, ""},
	"bitmap": {(*probe).compareBitmap, ""},
	"list":   {(*probe).compareList, "LLEN"},
	"set":    {(*probe).compareSet, "SCARD"},
	"zset":   {(*probe).compareSortedSet, "ZCARD"},
	"hash":   {(*probe).compareHash, "HLEN"},
	"stream": {(*probe).compareStream, "XLEN"},
}

// compare returns the first mismatch of the probe's subject, nil if there is none.
func (p *probe) compare() *mismatch {
	if p.library {
		return p.compareLibrary()
	}
	a, b := p.both("TYPE", p.name)
	valueType, supported := valueTypes[raw(a)]
	switch {
	case a == "none" && b == "none":
		return nil
	case a == "none":
		return &mismatch{"key", missing, raw(b)}
	case !supported:
		return &mismatch{"unsupported type", raw(a), strings.Replace(raw(b), "none", missing, 1)}
	case b == "none":
		return &mismatch{"key", raw(a), missing}
	case a != b && (a != "bitmap" || b != "string"):
		return differ("type", a, b)
	}
	if m := valueType.elements(p); m != nil {
		return m
	}
	if valueType.count != "" {
		a, b := p.both(valueType.count, p.name)
		if m := differ("length", a, b); m != nil {
			return m
		}
	}
	return p.compareDeadline()
}

func (p *probe) compareLibrary() *mismatch {
	command := []any{"FUNCTION", "LIST", "WITHCODE", "LIBRARYNAME", p.name}
	toRedis := command
	if !p.features.functions {
		toRedis = nil
	}
	code := func(libraries any) any { // the pattern ignores case, and names do not
		for _, library := range array(libraries) {
			if raw(field(library, "library_name")) == p.name {
				return field(library, "library_code")
			}
		}
		return nil
	}
	a, b := p.call(toRedis, command)
	return differ("function library", code(a), code(b))
}

func (p *probe) compareDeadline() *mismatch {
	if p.features.expireTime {
		a, b := p.both("PEXPIRETIME", p.name)
		return p.deadlinesDiffer("deadline", a, b)
	}
	a, b := p.both("PTTL", p.name)
	now := time.Now().UnixMilli()
	absolute := func(reply any) any {
		if ttl, _ := reply.(int64); ttl > 0 {
			return now + ttl
		}
		return reply
	}
	return p.deadlinesDiffer("deadline", absolute(a), absolute(b))
}

// deadlinesDiffer compares two deadlines in Unix milliseconds. Anything but a positive number is none.
func (p *probe) deadlinesDiffer(what string, ofRedis, ofKindred any) *mismatch {
	a, _ := ofRedis.(int64)
	b, _ := ofKindred.(int64)
	if (a <= 0 && b <= 0) || (a > 0 && b > 0 && max(a-b, b-a) <= p.tolerance.Milliseconds()) {
		return nil
	}
	text := func(deadline int64) string {
		if deadline <= 0 {
			return "none"
		}
		return time.UnixMilli(deadline).UTC().Format("2006-01-02T15:04:05.000Z")
	}
	return &mismatch{what, text(a), text(b)}
}

// Pages start small, and then adapt to the size of the elements.
const (
	pageBytes = 128 << 10
	firstPage = 16
	maxPage   = 1024
)

// nextPage is how many elements to ask for, after count were asked for and page came.
func nextPage(count int, page any) int {
	return max(1, min(4*count, maxPage, count*pageBytes/replyBytes(page)))
}

func (p *probe) compareString() *mismatch {
	for offset := 0; ; offset += pageBytes {
		ofRedis, ofKindred := p.both("GETRANGE", p.name, offset, offset+pageBytes-1)
		a, _ := ofRedis.([]byte)
		b, _ := ofKindred.([]byte)
		switch equal := ofKindred != (conflict{}) && bytes.Equal(a, b); {
		case !equal && offset > 0:
			return differ(fmt.Sprint("value from byte ", offset), ofRedis, ofKindred)
		case !equal && !sameHyperLogLog(a, b):
			return differ("value", ofRedis, ofKindred)
		case len(a) < pageBytes:
			return nil
		}
	}
}

// compareBitmap compares a compressed bitmap of Redis 8.12, which has no GETRANGE, with a string. It skips zeros.
func (p *probe) compareBitmap() *mismatch {
	const pageWords = 512
	for offset := int64(0); ; {
		a, b := p.both("BITPOS", p.name, 1, offset)
		bit, _ := a.(int64)
		if m := differ(fmt.Sprint("first set bit from byte ", offset), a, b); m != nil || bit < 0 {
			return m
		}
		first := bit / (64 * pageWords) * pageWords
		command := []any{"BITFIELD_RO", p.name}
		for word := range int64(pageWords) {
			command = append(command, "GET", "i64", 64*(first+word))
		}
		a, b = p.both(command...)
		if m := differ(fmt.Sprint("value from byte ", 8*first), a, b); m != nil {
			return m
		}
		offset = 8 * (first + pageWords)
	}
}

// sameHyperLogLog reports whether two strings are HyperLogLogs with equal registers, in whatever encoding.
func sameHyperLogLog(a, b []byte) bool {
	first, errA := kind.HLLRanks(a)
	second, errB := kind.HLLRanks(b)
	return errA == nil && errB == nil && bytes.Equal(first, second)
}

func (p *probe) compareList() *mismatch {
	for offset, count := 0, firstPage; ; {
		a, b := p.both("LRANGE", p.name, offset, offset+count-1)
		for i := range array(a) {
			if m := differ("element", at(a, i), at(b, i)); m != nil {
				m.what += fmt.Sprint(" ", offset+i)
				return m
			}
		}
		if len(array(a)) < count {
			return nil
		}
		offset, count = offset+count, nextPage(count, a)
	}
}

// lookup describes how the elements of an unordered collection are compared: the Redis's are scanned, and looked up in
// the cluster.
type lookup struct {
	scan, get string // the commands
	noun      string
	// width is how many items of a scanned page an element has: its name, and its value if there is one.
	width int
	// value summarizes the value of an element, from a scanned page or from the reply of get.
	value func(reply any) string
	// further compares more about the elements of a page; it may be nil.
	further func(names []any) *mismatch
}

func (p *probe) compareElements(how lookup) *mismatch {
	for cursor, count := "", firstPage; cursor != "0"; {
		reply, _ := p.call([]any{how.scan, p.name, cmp.Or(cursor, "0"), "COUNT", count}, nil)
		page := array(at(reply, 1))
		cursor, count = cmp.Or(raw(at(reply, 0)), "0"), nextPage(count, page)
		var names []any
		var values []string
		for i := 0; i+how.width <= len(page); i += how.width {
			names, values = append(names, page[i]), append(values, how.value(page[i+how.width-1]))
		}
		if len(names) == 0 {
			continue
		}
		_, found := p.call(nil, append([]any{how.get, p.name}, names...))
		for i, name := range names {
			if value := how.value(p.element(how, found, i, name)); value != values[i] {
				return &mismatch{how.noun + " " + summary(name), values[i], value}
			}
		}
		if how.further != nil {
			if m := how.further(names); m != nil {
				return m
			}
		}
	}
	return nil
}

// element is one element of the reply to a lookup. A conflict does not say which it is about, so each is read alone.
func (p *probe) element(how lookup, found any, i int, name any) any {
	if found != (conflict{}) {
		return at(found, i)
	}
	_, alone := p.call(nil, []any{how.get, p.name, name})
	if alone == (conflict{}) {
		return alone
	}
	return at(alone, 0)
}

func (p *probe) compareSet() *mismatch {
	presence := func(reply any) string {
		if n, isInteger := reply.(int64); reply == nil || (isInteger && n == 0) {
			return missing
		}
		return "present"
	}
	return p.compareElements(lookup{scan: "SSCAN", get: "SMISMEMBER", noun: "member", width: 1, value: presence})
}

func (p *probe) compareSortedSet() *mismatch {
	score := func(reply any) string { // servers print the same number with different digits
		f, err := strconv.ParseFloat(raw(reply), 64)
		switch {
		case err != nil:
			return summary(reply)
		case f == 0:
			return "0" // Redis keeps the sign of zero in some encodings only
		}
		return strconv.FormatFloat(f, 'g', -1, 64)
	}
	return p.compareElements(lookup{scan: "ZSCAN", get: "ZMSCORE", noun: "score of", width: 2, value: score})
}

func (p *probe) compareHash() *mismatch {
	return p.compareElements(lookup{
		scan: "HSCAN", get: "HMGET", noun: "field", width: 2, value: summary, further: p.compareFieldDeadlines,
	})
}

func (p *probe) compareFieldDeadlines(fields []any) *mismatch {
	command := append([]any{"HPEXPIRETIME", p.name, "FIELDS", len(fields)}, fields...)
	toRedis := command
	if !p.features.fieldDeadlines {
		toRedis = nil
	}
	a, b := p.call(toRedis, command)
	for i, name := range fields {
		if m := p.deadlinesDiffer("deadline of field ", at(a, i), at(b, i)); m != nil {
			m.what += summary(name)
			return m
		}
	}
	return nil
}
