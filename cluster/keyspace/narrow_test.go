package keyspace

import (
	"testing"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
)

func FuzzNarrowToPattern(f *testing.F) {
	all := &engine.SlotSet{}
	all.AddRun(0, object.Slots)
	for _, c := range []struct {
		pattern, key string
		narrows      bool
	}{
		{"key", "key", true}, {"{a}*", "{a}{b}", true}, {"x:{a}:?", "x:{a}:1", true}, {"}{{a}*", "}{{a}}", true},
		{"", "", false}, {"*{a}", "{b}{a}", false}, {"{}{a}*", "{}{a}1", false}, {"{a*}", "{ab}", false},
		{`{\a}*`, "{a}", false}, {"{[ab]}", "{b}", false}, {"a}*", "a}b", false},
	} {
		if narrows := narrowToPattern(all, c.pattern) != all; narrows != c.narrows {
			f.Errorf("%q narrows: %t", c.pattern, narrows)
		}
		f.Add(c.pattern, c.key)
	}
	f.Fuzz(func(t *testing.T, pattern, key string) {
		if glob.Match(pattern, key) && !narrowToPattern(all, pattern).Has(object.Key{Name: key}.Slot()) {
			t.Errorf("%q leaves out %q", pattern, key)
		}
	})
}
