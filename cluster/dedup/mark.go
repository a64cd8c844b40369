package dedup

// Mark names a command that its client sent once, and the attempt at it. The zero Mark is that of a command which no other node is asked to
// run.
type Mark struct {
	// Origin is the number of the process that took the command from its client, drawn at its start, and Number counts its commands.
	Origin, Number uint64
	// Attempt is how many coordinators were asked before.
	Attempt uint8
}

// Marked reports whether more than one node may be asked to run the command.
func (m Mark) Marked() bool { return m.Origin != 0 }

// name is what all attempts at a command have in common.
type name struct{ origin, number uint64 }

func (m Mark) name() name { return name{m.Origin, m.Number} }

// Next is the mark of the next attempt.
func (m Mark) Next() Mark {
	if m.Marked() && m.Attempt < maxAttempt {
		m.Attempt++
	}
	return m
}

// Last is the mark of an attempt that follows all others. Nobody makes it: a store that has promised it takes no other.
func (m Mark) Last() Mark {
	m.Attempt = maxAttempt
	return m
}

const maxAttempt = 1<<8 - 1
