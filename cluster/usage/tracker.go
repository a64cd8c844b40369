package usage

import "sync/atomic"

// Tracker holds the current table, if tracking is enabled.
type Tracker struct{ table atomic.Pointer[Table] }

// Table returns the current table, or nil.
func (t *Tracker) Table() *Table { return t.table.Load() }

// Use replaces the table. nil disables tracking.
func (t *Tracker) Use(table *Table) { t.table.Store(table) }
