package transaction

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
)

func stepOn(keys string) *Step {
	s := &Step{}
	for _, name := range keys {
		s.Keys = append(s.Keys, object.Key{Name: string(name)})
	}
	return s
}

// A step takes along those that wait for none but its keys, ask for the same, and have not gone on by themselves.
func TestCompany(t *testing.T) {
	var c company
	reads, other, by := stepOn("ba"), stepOn("a"), stepOn("a")
	reads.ReadOnly, other.Quorum, by.By = true, quorum.Choice{W: 3}, 7
	gone := stepOn("c")
	joined := map[*Step]*waiting{}
	for _, s := range []*Step{stepOn("ab"), stepOn("ad"), reads, other, by, gone, stepOn("c")} {
		joined[s] = c.join(s)
	}
	if !c.leave(joined[gone]) {
		t.Fatal("a step that nobody has taken cannot leave")
	}
	if c.join(stepOn("")) != nil {
		t.Error("a step without keys waits for company")
	}
	onlyReads := stepOn("abc")
	onlyReads.ReadOnly = true
	if with := c.take(onlyReads); len(with) != 1 || with[0].step != reads {
		t.Errorf("a step that only reads takes %d along", len(with))
	}
	with := c.take(stepOn("abc"))
	var keys []string
	for _, w := range with {
		names := ""
		for _, key := range w.step.Keys {
			names += key.Name
		}
		keys = append(keys, names)
		if c.leave(w) {
			t.Errorf("%s has been taken along, and leaves", names)
		}
	}
	if !slices.Equal(keys, []string{"ab", "c"}) {
		t.Errorf("takes %q along", keys)
	}
	if with := c.take(stepOn("abc")); len(with) > 0 {
		t.Errorf("%d are taken twice", len(with))
	}
}

// Those in company have the outcome of the step, and run by themselves when nothing was done.
func TestOutcomeInCompany(t *testing.T) {
	refused := errors.New("refused")
	for _, err := range []error{nil, coordinator.ErrNoQuorum, coordinator.ErrIndeterminate, refused} {
		var c company
		happened := 0
		s := stepOn("a")
		s.Happened = func() { happened++ }
		w := c.join(s)
		leader := stepOn("a")
		with := c.take(leader)
		leader.Err = err
		ran := tell(with, leader)
		came := make(chan struct{})
		close(came) // the turn comes when the other's is over
		got, outcome := c.wait(t.Context(), w, came, time.Now().Add(time.Hour))
		if ran != (err != refused) || got != ran || ran && outcome != err || happened == 1 != ran {
			t.Errorf("%v: ran %t, told %t with %v, happened %d times", err, ran, got, outcome, happened)
		}
	}
}
