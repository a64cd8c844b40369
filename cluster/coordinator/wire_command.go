package coordinator

import (
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/wire"
)

// The encodings of commands and their outcomes, for packages serial and region.

// AppendCommand appends a copy of a command.
func AppendCommand(b []byte, c *Command) []byte {
	b = appendCommandHeader(wire.AppendBool(b, c.Silent), c, c.Quorum)
	for _, arg := range c.Args {
		b = wire.AppendBytes(b, arg)
	}
	return b
}

// ReadCommand is the inverse of AppendCommand. The arguments share memory with the message.
func ReadCommand(r *wire.Reader) *Command {
	c := &Command{Silent: r.Bool()}
	readCommand(r, c)
	return c
}

// AppendOutcome appends the reply or error of a command that is not Paged.
func AppendOutcome(b []byte, c *Command) []byte { return appendOutcome(b, c, nil) }

// ReadOutcome is the inverse of AppendOutcome.
func ReadOutcome(r *wire.Reader, c *Command) {
	readOutcome(r, c, func(uint64) Remainder {
		r.Fail()
		return nil
	})
	if c.Err != nil && c.Err.Error() == engine.ErrDiskFull.Error() { // it has no code, so it is sent as text
		c.Err = ErrNoRoom
	}
}

// AppendOutcomes calls AppendOutcome for each command.
func AppendOutcomes(b []byte, commands []*Command) []byte {
	for _, c := range commands {
		b = AppendOutcome(b, c)
	}
	return b
}

// ReadOutcomes is the inverse of AppendOutcomes.
func ReadOutcomes(b []byte, commands []*Command) error {
	r := wire.NewReader(b)
	for _, c := range commands {
		ReadOutcome(&r, c)
	}
	return r.Err(ErrMalformed)
}
