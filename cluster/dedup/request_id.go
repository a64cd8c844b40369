package dedup

// RequestID identifies a client's command and one attempt to run it. A command that is never sent to a second
// coordinator has the zero RequestID.
type RequestID struct {
	// Origin identifies the process that received the command from its client; it is chosen randomly at startup. Number
	// is that process's sequence number for the command.
	Origin, Number uint64
	// Attempt is the number of coordinators that were tried before.
	Attempt uint8
}

// IsSet reports whether the id is non-zero, that is, whether the command may be sent to more than one coordinator.
func (m RequestID) IsSet() bool { return m.Origin != 0 }

// commandID is the part of a RequestID that all attempts share.
type commandID struct{ origin, number uint64 }

func (m RequestID) command() commandID { return commandID{m.Origin, m.Number} }

// Next returns the id of the next attempt.
func (m RequestID) Next() RequestID {
	if m.IsSet() && m.Attempt < maxAttempt {
		m.Attempt++
	}
	return m
}

// Last returns the id of an attempt later than any real one. It is never run, so a store that has promised it accepts
// no attempt at all.
func (m RequestID) Last() RequestID {
	m.Attempt = maxAttempt
	return m
}

const maxAttempt = 1<<8 - 1
