package route

import (
	"errors"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dedup"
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

func TestOnlyWhatNeverRanIsRefused(t *testing.T) {
	retried := dedup.RequestID{Origin: 1, Number: 1, Attempt: 1}
	for name, test := range map[string]struct {
		item routed
		mode coordinator.Mode
		want error
	}{
		"a write that was refused":          {routed{}, coordinator.Write, coordinator.ErrNoRoom},
		"a write that a peer rolled back":   {routed{late: true}, coordinator.Write, coordinator.ErrNoQuorum},
		"a write that was rolled back here": {routed{reqID: retried}, coordinator.Write, coordinator.ErrNoQuorum},
		"a read that was late":              {routed{late: true}, coordinator.Read, coordinator.ErrNoRoom},
	} {
		e := test.item
		e.command, e.full = &coordinator.Command{Mode: test.mode}, true
		if (&dispatch{}).strand(&e); !errors.Is(e.command.Err, test.want) {
			t.Errorf("%s: %v, want %v", name, e.command.Err, test.want)
		}
	}
}
