package kind

import "iter"

// hllRun is a run of equal registers in the sparse encoding.
type hllRun struct {
	rank   uint8
	length int // above hllRegisters if the input is truncated
}

// firstRun decodes the run at the start of b.
func firstRun(b []byte) (r hllRun, size int) {
	switch c := b[0]; {
	case c >= 0x80:
		return hllRun{c>>2&0x1f + 1, int(c&3) + 1}, 1
	case c < 0x40:
		return hllRun{0, int(c) + 1}, 1
	case len(b) < 2:
		return hllRun{0, hllRegisters + 1}, 1
	default:
		return hllRun{0, int(c&0x3f)<<8 + int(b[1]) + 1}, 2
	}
}

func hllRuns(b []byte) iter.Seq[hllRun] {
	return func(yield func(hllRun) bool) {
		for len(b) > 0 {
			r, size := firstRun(b)
			if !yield(r) {
				return
			}
			b = b[size:]
		}
	}
}

// append encodes a run of any length.
func (r hllRun) append(b []byte) []byte {
	for ; r.rank > 0 && r.length > 0; r.length -= rankRun {
		b = append(b, 0x80|(r.rank-1)<<2|byte(min(r.length, rankRun)-1))
	}
	switch n := r.length - 1; {
	case n < 0:
		return b
	case n < shortRun:
		return append(b, byte(n))
	default:
		return append(b, 0x40|byte(n>>8), byte(n)) // 14 bits suffice for all registers
	}
}

// runWriter encodes runs, and joins adjacent ones of one rank.
type runWriter struct {
	text []byte
	last hllRun // not yet in text
}

func (w *runWriter) add(rank uint8, length int) {
	if length > 0 && rank != w.last.rank {
		w.text, w.last = w.last.append(w.text), hllRun{rank, 0}
	}
	w.last.length += length
}

func (s *hllSketch) sparse() (text []byte, ok bool) {
	w := runWriter{text: hllHeader(hllSparse, 64)}
	for i, next := 0, 0; i < hllRegisters; i = next {
		rank := s.registers[i]
		for next < hllRegisters && s.registers[next] == rank {
			next++
		}
		if w.add(rank, next-i); rank > sparseRank || len(w.text) > sparseMax {
			return nil, false
		}
	}
	text = w.last.append(w.text)
	return text, len(text) <= sparseMax
}

// raiseSparse returns a sparse sketch with register i raised to a rank, or nil if it is that high already. It reports
// false if the sketch is invalid or has to become dense. Only the runs between the nearest runs of zeros are rewritten.
func raiseSparse(text []byte, i int, rank uint8) (out []byte, ok bool) {
	from, to, first, register, raises := hllHeaderSize, len(text), 0, 0, false
	for at := hllHeaderSize; at < len(text); {
		r, size := firstRun(text[at:])
		switch end := register + r.length; {
		case register <= i && i < end:
			raises = r.rank < rank
		case r.rank > 0:
		case end <= i:
			from, first = at+size, end
		default:
			to = min(to, at)
		}
		at, register = at+size, register+r.length
	}
	if ok = register == hllRegisters && rank <= sparseRank; !ok || !raises {
		return nil, ok
	}
	const growth = 4
	w := runWriter{text: append(hllHeader(hllSparse, len(text)+growth), text[hllHeaderSize:from]...)}
	for r := range hllRuns(text[from:to]) {
		if before := i - first; before >= 0 && before < r.length {
			w.add(r.rank, before)
			w.add(rank, 1)
			w.add(r.rank, r.length-before-1)
		} else {
			w.add(r.rank, r.length)
		}
		first += r.length
	}
	out = append(w.last.append(w.text), text[to:]...)
	return out, len(out) <= sparseMax
}
