package journal

import (
	"bytes"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Merge is a task that applies a change to a store.
type Merge struct {
	engine.Task
	Change
	// Check, if set, can refuse the change after its key has been read.
	Check func() error
	// Gap means that the store lacks what the change builds on, and nothing was done.
	Gap bool
}

// NewMerge returns the task for a change.
func NewMerge(c Change) *Merge {
	m := &Merge{Change: c}
	m.Slot, m.Func, m.Large = c.Key.Slot(), m, len(c.Encoding) >= 1<<20
	return m
}

// Keys implements engine.Keyed.
func (m *Merge) Keys(yield func(object.Key) bool) { yield(m.Key) }

// DryRuns implements engine.DryRunner.
func (m *Merge) DryRuns(to *engine.DryRuns) {
	if m.Form == Delta || m.Form == Whole {
		to.AddChange(m.Key, m.Encoding, m.Form == Delta)
	}
}

// Run implements engine.Func.
func (m *Merge) Run(access *engine.Access) {
	if err := m.run(access); err != nil {
		access.Refuse(err)
	}
}

func (m *Merge) run(access *engine.Access) error {
	own := access.Raw(m.Key)
	if m.Check != nil {
		if err := m.Check(); err != nil {
			return err
		}
	}
	switch m.Form {
	case Delta:
		encoding := bytes.Clone(m.Encoding) // the store's backlog retains it
		d, err := object.DecodeDelta(encoding)
		if err != nil {
			return err
		}
		m.Gap = !access.Apply(m.Key, d, encoding)
	case Whole:
		o, err := object.Decode(m.Encoding)
		if err != nil {
			return err
		}
		access.Merge(m.Key, o)
	default:
		m.Gap = own == nil || !own.Context.CoversAll(m.Context())
	}
	return nil
}
