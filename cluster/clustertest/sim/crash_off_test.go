//go:build !mutants

package sim

// crashAtPoints does nothing without the mutants build tag.
func (w *harness) crashAtPoints() {}

// shape does nothing without the mutants build tag.
func shape(*plan) {}
