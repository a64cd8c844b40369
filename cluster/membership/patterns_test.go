package membership

import (
	"testing"
	"testing/synctest"
)

// PatternsVersion grows whenever the patterns change, also in a restart, and at no other time.
func TestPatternsVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, last := start(t, newWires(), 1, nil), uint64(0)
		defer func() { stop(n) }()
		check := func(after string, grows bool) {
			got := n.record(1).PatternsVersion
			if got < last || (got > last) != grows {
				t.Errorf("after %s it is %d, and was %d", after, got, last)
			}
			last = got
		}
		restart := func(patterns Patterns) {
			stop(n)
			kept := &disk{kept: n.disk.kept}
			n = start(t, newWires(), 1, func(o *Options) { o.Storage, o.Self.SerialKeys = kept, patterns })
			n.disk = kept
		}
		check("the first start", true)
		for _, patterns := range []Patterns{"a", "", "a"} {
			if err := n.Set(id(1), func(r Record) Record { r.SerialKeys = patterns; return r }); err != nil {
				t.Fatal(err)
			}
			check("a change", true)
		}
		n.setZone(1, "new")
		check("a change of the zone", false)
		restart("a")
		check("a restart", false)
		restart("")
		check("a restart without the pattern", true)

		// An earlier program drops the field when it passes a record on, or writes its next version.
		for step := range uint64(2) {
			stripped := n.record(1)
			stripped.PatternsVersion, stripped.Version = 0, stripped.Version+step
			if err := n.Learn(Encode([]Record{stripped})); err != nil {
				t.Fatal(err)
			}
			check("a copy without the field", false)
		}
	})
}
