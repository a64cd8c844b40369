package coordinator

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/kind"
)

// pushing pushes enough for the list to be in a tree, and then calls a function.
type pushing func()

func (then pushing) Run(access *engine.Access, c *Command) {
	value := make([]byte, 2<<10)
	kind.Push(access.Edit(c.Key(c.FirstKey)), kind.Left, value, value, value)
	then()
}

// A node joins while a command runs in a store that is still standalone. The change has no delta, and the joining node
// gets it by bootstrap.
func TestTheChangeOfAStandaloneStoreIsNotSent(t *testing.T) {
	c := standalone(t)
	c.Store.SetStandalone(true)
	key, _, _ := sampleChange()
	both := ring.Build([]ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}, 16, 3)
	for i, then := range []pushing{func() {}, func() { c.Ring = func() *ring.Table { return both } }} {
		c.Runner = then
		command := &Command{
			Args: [][]byte{[]byte("lpush"), []byte(key.Name)}, FirstKey: 1, LastKey: 1, KeyStep: 1, Slot: key.Slot(),
			DB: key.DB, Mode: Write,
		}
		done := make(chan struct{})
		if !c.Execute([]*Command{command}, func() { close(done) }) {
			<-done
		}
		if command.Err != nil {
			t.Errorf("push %d: %v", i, command.Err)
		}
	}
}
