package redis

import (
	"slices"
	"strings"
	"testing"
)

// Sampling commands finds the one hot key among many.
func TestHotkeys(t *testing.T) {
	n := newNode(t)
	s := n.session()
	n.run(s, "select 3")
	for range 200 {
		n.run(s, slices.Repeat([]string{"get hot"}, 50)...)
	}
	got := n.reply(t, s, batchOf("hotkeys")).([]any)
	keys := got[len(got)-1].([]any)
	if len(keys) != 1 || got[0] != "sample" || got[1] != int64(64) {
		t.Fatalf("HOTKEYS answers %v", got)
	}
	key := keys[0].([]any)
	reads := key[2].(int64)
	if key[0] != "hot" || key[1] != int64(3) || reads < 50 || reads > 400 || key[3] != int64(0) {
		t.Errorf("the key is %v", key)
	}
	for text, want := range map[string]string{
		"hotkeys 0": "*0\r\n", "hotkeys -1": "-ERR count must not be negative\r\n",
		"hotkeys x": "-ERR unknown subcommand", "hotkeys 1 2": "-ERR syntax error\r\n",
	} {
		if got := n.run(s, text); !strings.Contains(got, want) {
			t.Errorf("%s answers %q", text, got)
		}
	}
}
