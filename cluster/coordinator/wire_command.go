package coordinator

import "github.com/kindredkv/kindred/internal/wire"

// The encodings of commands and their outcomes, for package serial.

// AppendCommand appends a copy of a command.
func AppendCommand(b []byte, c *Command) []byte {
	b = appendCommandHeader(wire.AppendBool(b, c.Silent), c)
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

// AppendOutcomes appends the replies or errors of commands that are not Paged.
func AppendOutcomes(b []byte, commands []*Command) []byte {
	for _, c := range commands {
		b = appendOutcome(b, c, nil)
	}
	return b
}

// ReadOutcomes is the inverse of AppendOutcomes.
func ReadOutcomes(b []byte, commands []*Command) error {
	r := wire.NewReader(b)
	for _, c := range commands {
		readOutcome(&r, c, func(uint64) Remainder {
			r.Fail()
			return nil
		})
	}
	return r.Err(ErrMalformed)
}
