package presence

import "testing"

// While a filter is built keys are added and all removed. Whatever comes between, no key that is there seems absent.
func TestKeys(t *testing.T) {
	var k Keys
	has := func(what string, want bool, hashes ...uint64) {
		t.Helper()
		for _, h := range hashes {
			if k.Has(h) != want {
				t.Errorf("%s: has %d is %t", what, h, !want)
			}
		}
	}
	yes := func() bool { return true }
	k.Add(1)
	if has("no filter", true, 1, 2); !k.Outgrown() {
		t.Error("no filter is needed")
	}
	if k.Build(yes, func(func(uint64)) bool { return false }) {
		t.Error("a filter without all rows is in force")
	}
	has("no filter yet", true, 1, 2)
	if !k.Build(func() bool { k.Add(2); return true }, func(add func(uint64)) bool { add(1); k.Add(3); return true }) {
		t.Error("no filter was built")
	}
	has("built", true, 1, 2, 3)
	has("built", false, 4)
	if k.Add(3); k.Outgrown() || k.Added() != 3 {
		t.Errorf("%d hashes were added, outgrown: %t", k.Added(), k.Outgrown())
	}
	k.Build(yes, func(add func(uint64)) bool { add(1); k.Clear(); k.Add(5); return true })
	has("emptied while another was built", false, 1, 2, 3)
	has("emptied while another was built", true, 5)
}
