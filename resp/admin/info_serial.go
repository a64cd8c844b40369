package admin

import "strings"

// serialFields writes the fields on serial keys and ordered writes.
func (w *infoWriter) serialFields() {
	s := w.h.Cluster.SerialStatus()
	w.field("serial_keys", strings.Join(s.Patterns, " "))
	w.field("serial_slots_led", s.Led)
	w.field("serial_slots_without_majority", s.WithoutMajority)
	w.field("serial_slots_closed", s.Closed)
	w.field("serial_commands", s.Commands)
	w.field("serial_refused", s.Refused)
	w.field("serial_in_doubt", s.InDoubt)
	w.field("serial_rounds", s.Rounds)
	w.field("serial_takeovers", s.Takeovers)
	ordered := w.h.Cluster.Status().Stats.Ordered
	w.field("ordered_commands", ordered.Commands)
	w.field("ordered_fallbacks", ordered.Unordered)
	w.field("ordered_rounds", ordered.Rounds)
	w.field("ordered_takeovers", ordered.Takeovers)
}
