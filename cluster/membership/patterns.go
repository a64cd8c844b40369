package membership

import "strings"

// Patterns is a list of glob patterns in UTF-8, one on each line. It is a string so that records stay comparable.
type Patterns string

// PatternsOf returns the Patterns of a list.
func PatternsOf(list []string) Patterns { return Patterns(strings.Join(list, "\n")) }

// List is the inverse of PatternsOf.
func (p Patterns) List() []string {
	if p == "" {
		return nil
	}
	return strings.Split(string(p), "\n")
}
