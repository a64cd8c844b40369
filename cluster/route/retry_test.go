package route

import (
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine/object"
)

// A command is named by a letter for its slot and a number. An exclamation mark means that it is stranded.
func TestLastStranded(t *testing.T) {
	for batch, want := range map[string]string{
		"a1 b1":          "",
		"a1! b1! a2!":    "a1! b1! a2!",
		"a1 a2! b1":      "a2!",
		"a1! a2 a3! b1!": "a3! b1!",
		"a1! b1 a2! b2!": "a1! a2! b2!",
	} {
		var items []routed
		for name := range strings.FieldsSeq(batch) {
			c := &coordinator.Command{Slot: object.Slot(name[0]), Args: [][]byte{[]byte(name)}}
			items = append(items, routed{command: c, stranded: strings.HasSuffix(name, "!")})
		}
		var got []string
		for _, e := range lastStranded(items) {
			got = append(got, string(e.command.Args[0]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", batch, got, want)
		}
	}
}
