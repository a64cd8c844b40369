package underway

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/engine/object"
)

func TestCalm(t *testing.T) {
	// b and e begin and end a commit, and m takes the mark.
	for history, want := range map[string]bool{
		"m": true, "bem": true, "bbeem": true, "bm": false, "bme": false, "mb": false, "mbe": false, "bbem": false,
	} {
		var c Commits
		var mark Mark
		for _, event := range history {
			map[rune]func(){'b': c.Begin, 'e': c.End, 'm': func() { mark = c.Mark() }}[event]()
		}
		if got := c.Calm(mark); got != want {
			t.Errorf("%s: calm is %t", history, got)
		}
	}
}

func TestReadersWaitForTheirKeysOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Commits
		if g := c.Close(slices.Values([]object.Key(nil))); g != nil {
			t.Error("a gate on no keys")
		}
		key := object.Key{Name: "a"}
		g := c.Close(slices.Values([]object.Key{key, {Name: "b"}}))
		held := 0
		for name := range 'z' {
			held += len(c.AppendGates(nil, object.Key{Name: "other" + string(name)}))
		}
		if held > 5 {
			t.Errorf("%d other keys are held up", held)
		}
		gates, passed := c.AppendGates(c.AppendGates(nil, key), key), make(chan struct{})
		if len(gates) != 1 {
			t.Fatalf("%d gates on a key of the commit", len(gates))
		}
		go func() {
			gates[0].Wait()
			close(passed)
		}()
		synctest.Wait()
		select {
		case <-passed:
			t.Error("a reader has passed a closed gate")
		default:
		}
		c.Open(g)
		<-passed
		if gates := c.AppendGates(nil, key); len(gates) > 0 {
			t.Error("an open gate is left")
		}
	})
}
