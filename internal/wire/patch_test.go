package wire

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

func numbers(from, to int) (b []byte) {
	for n := from; n < to; n++ {
		b = fmt.Appendf(b, "%d,", n*n)
	}
	return b
}

func TestPatchSizes(t *testing.T) {
	base, long := numbers(100, 300), bytes.Repeat([]byte("x"), 200)
	for name, c := range map[string]struct {
		target []byte
		most   int // 0 if there must be no patch
	}{
		"the same":               {base, 10},
		"overwritten":            {slices.Concat(base[:500], []byte("new"), base[503:]), 20},
		"appended":               {slices.Concat(base, []byte("new")), 15},
		"a long part removed":    {slices.Concat(base[:100], base[400:]), 15},
		"a long part inserted":   {slices.Concat(base[:100], long, base[100:]), 220},
		"shifted in two places":  {slices.Concat(base[:50], []byte("a"), base[50:700], base[730:]), 25},
		"moved from end to end":  {slices.Concat(base[20:], base[:20]), 35},
		"nothing in common":      {numbers(1000, 1200), 0},
		"less than half is kept": {slices.Concat(base[:300], long, long), 0},
		"empty":                  {nil, 0},
	} {
		patch, short := AppendPatch(nil, base, c.target)
		if short != (c.most > 0) || len(patch) > c.most {
			t.Errorf("%s: %d bytes, %t, want at most %d", name, len(patch), short, c.most)
		}
		if got, ok := ApplyPatch(nil, base, patch); short && (!ok || !bytes.Equal(got, c.target)) {
			t.Errorf("%s: the patch gives %q, %t", name, got, ok)
		}
		if _, ok := ApplyPatch(nil, base[1:], patch); ok {
			t.Errorf("%s: the patch applies to another base", name)
		}
	}
}

func FuzzPatch(f *testing.F) {
	f.Add(numbers(0, 50), uint(30), uint(5), []byte("new"))
	f.Add([]byte("ab"), uint(0), uint(0), []byte{2, 1, 'x', 1, 1})
	f.Fuzz(func(t *testing.T, base []byte, at, removed uint, fresh []byte) {
		ApplyPatch(nil, base, fresh) // it must not panic
		rest := base[min(at, uint(len(base))):]
		target := slices.Concat(base[:len(base)-len(rest)], fresh, rest[min(removed, uint(len(rest))):])
		patch, short := AppendPatch([]byte("head"), base, target)
		got, ok := ApplyPatch(nil, base, patch[len("head"):])
		if ok != short || (short && !bytes.Equal(got, target)) {
			t.Fatalf("%q became %q, %t %t", target, got, short, ok)
		}
	})
}
