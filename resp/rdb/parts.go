package rdb

import "fmt"

// partBytes bounds the size of a part. Even one of short elements must be written well within a request's timeout, and
// fit in the change of a serial key.
const partBytes = 256 << 10

// A string or stream is split only if it is longer than wholeParts parts, since clients can see it partly written.
const wholeParts = 16

// parts is a value being read: its type, the header before its length, and the number of elements or bytes left.
type parts struct {
	kind    byte
	head    []byte
	element func() uint64  // skips an element and returns its size
	text    func(n uint64) // keeps about n more bytes of a string
	left    uint64
	stream  streamSoFar
	count   int // parts returned so far
}

// begin reads a key and the header of its value.
func (r *Reader) begin(kind byte) {
	s := r.s
	key := s.string()
	r.record = Record{Database: r.database, Key: key, Expires: r.expires}
	r.expires, s.kept = 0, s.kept[:0]
	switch {
	case r.skipUnsupported(kind):
	case r.valkey && kind > typeHashValkey:
		r.failType(kind)
	case kind == typeCompactListpackRef, kind == typeCompactStringsRef:
		r.open = r.beginCompactHash(kind == typeCompactListpackRef)
	case kind == typeBitmap:
		r.open = r.beginBitmap()
	case kind == typeSetListpackEx:
		r.open = r.beginExpiringSet()
	default:
		r.open = r.beginCopy(kind)
	}
	s.keeps = r.open != nil
}

// beginCopy prepares to read a value whose payload has the encoding that it has in the file.
func (r *Reader) beginCopy(kind byte) *parts {
	s := r.s
	p := &parts{kind: kind}
	s.keeps = true
	if kind == typeHashMetadata {
		s.pass(8, nil)
	}
	p.element = r.elements(kind)
	switch {
	case p.element != nil:
		p.head = append(p.head, s.kept...)
		p.left = s.number()
		s.kept = s.kept[:0]
	case kind == typeString:
		r.beginString(p)
	default:
		r.whole(kind)
	}
	return p
}

// beginString skips a short string, and prepares to read a long one in parts.
func (r *Reader) beginString(p *parts) {
	s := r.s
	stored, size, compressed := s.stringHead()
	if size <= wholeParts*r.partBytes {
		s.pass(stored, nil)
		return
	}
	p.left, p.text = size, func(n uint64) { s.pass(n, nil) }
	if compressed {
		s.keeps = false
		z := &lzfReader{in: s.take(stored), left: size}
		p.text = func(n uint64) {
			s.kept = append(s.kept, z.next(n)...)
			if len(s.kept) == 0 {
				s.fail(ErrFormat)
			}
		}
	}
	s.kept = s.kept[:0]
}

// elements returns a function that skips one element, or nil if the type cannot be split into parts.
func (r *Reader) elements(kind byte) func() uint64 {
	s := r.s
	pair := func() uint64 { return s.skipString() + s.skipString() }
	switch kind {
	case typeList, typeSet, typeListQuick:
		return s.skipString
	case typeHash, typeStream, typeStream2, typeStream3, typeStream4, typeStream5: // a node has an ID and entries
		return pair
	case typeZSet:
		return func() uint64 {
			n := s.skipString()
			if digits := s.byte(); digits < 253 {
				s.pass(uint64(digits), nil)
			}
			return n
		}
	case typeZSet2:
		return func() uint64 { n := s.skipString(); s.pass(8, nil); return n }
	case typeListQuick2:
		return func() uint64 { s.number(); return s.skipString() }
	case typeHashMetadata:
		return func() uint64 { s.number(); return pair() }
	case typeHashValkey:
		if r.valkey {
			return func() uint64 { n := pair(); s.pass(8, nil); return n }
		}
	}
	return nil
}

// whole skips a value that is not split.
func (r *Reader) whole(kind byte) {
	switch kind {
	case typeHashZipmap, typeListZiplist, typeSetIntset, typeZSetZiplist, typeHashZiplist, typeHashListpack,
		typeZSetListpack, typeSetListpack:
		r.s.skipString()
	case typeHashListpackEx:
		r.s.pass(8, nil)
		r.s.skipString()
	default:
		r.failType(kind)
	}
}

// failType ends reading at a value whose length cannot be known.
func (r *Reader) failType(kind byte) {
	r.s.fail(fmt.Errorf("%w: key %.100q has RDB type %d, which is of a newer server or a release candidate",
		ErrFormat, r.record.Key, kind))
}

// part reads the next part of the value and returns it as a payload.
func (r *Reader) part() (*Record, error) {
	p, s, e := r.open, r.s, &r.record
	n := r.keepPart(p)
	form := streamForm(p.kind)
	if form > 0 && p.left == 0 {
		s.skipAfterNodes(p.kind)
	}
	if s.err != nil {
		return nil, s.err
	}
	b := append(e.Payload[:0], p.kind)
	if p.element != nil || p.text != nil {
		b = appendLength(append(b, p.head...), n)
	}
	b = append(b, s.kept...)
	e.Part, e.More = p.count, p.left > 0
	if form == 0 || (e.Part == 0 && !e.More) {
		e.Payload = appendFooter(b, payloadVersion(p.kind))
	} else {
		e.Payload, s.err = p.stream.payload(b[1:], form, e.More)
	}
	if s.err != nil {
		return nil, s.err
	}
	p.count++
	s.kept = s.kept[:0]
	if !e.More {
		r.open, s.keeps = nil, false
	}
	return e, nil
}

// keepPart reads the next elements or bytes of a value into source.kept, and returns their number.
func (r *Reader) keepPart(p *parts) (n uint64) {
	s, limit := r.s, r.partBytes
	if p.count == 0 && streamForm(p.kind) > 0 {
		limit *= wholeParts
	}
	if p.text != nil {
		p.text(min(p.left, limit))
		n = uint64(len(s.kept))
	}
	for size := uint64(0); p.element != nil && n < p.left && size < limit && s.err == nil; n++ {
		size += p.element()
	}
	p.left -= n
	return n
}

// payloadVersion returns a version for a type that is low enough for older nodes to accept.
func payloadVersion(kind byte) uint16 {
	switch {
	case kind == typeHashValkey:
		return versionValkey
	case kind == typeStream4:
		return versionStream4
	case kind == typeStream5:
		return versionStream5
	default:
		return versionDeadlines
	}
}
