package replication

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// Unit is an atomic change: a key with its value, a command, or a transaction.
type Unit struct {
	Database int
	// Commands holds one command, or those of a transaction.
	Commands [][][]byte
	// Messages are PUBLISH and SPUBLISH commands. They run after this unit and all earlier ones.
	Messages [][][]byte
	// Sets is true if the unit overwrites its key, which is the first argument of the first command.
	Sets bool
	// Part counts the units that came before this one for the same large value. More says that others follow.
	Part int
	More bool
	// Undo reverts a part that must not be added twice, whether or not it has taken effect. It precedes each retry.
	Undo [][]byte
	// Begin and End are the unit's byte offsets in a stream of commands.
	Begin, End int64
}

// each yields the commands other than SELECT, with their databases.
func (u *Unit) each(yield func(db int, args [][]byte) bool) {
	current := u.Database
	for _, args := range u.Commands {
		if db, ok := selected(args); ok {
			current = db
		} else if !yield(current, args) {
			return
		}
	}
}

// size estimates the unit's memory.
func (u *Unit) size() (bytes int) {
	const sliceHeader = 24
	for _, list := range [...][][][]byte{u.Commands, u.Messages} {
		for _, args := range list {
			bytes += command.SizeOf(args) + sliceHeader*len(args)
		}
	}
	return bytes
}

func words(list ...string) (args [][]byte) {
	for _, w := range list {
		args = append(args, []byte(w))
	}
	return args
}

// Unfinished is the deadline that a FileReader gives a large value until its last part, in Unix milliseconds. It is in
// the year 9999, and distinguishes the remains of an interrupted import from a complete key.
const Unfinished int64 = 253_402_299_012_345

// records converts the records of an RDB file to units, in order.
type records struct {
	unfinished int64 // the deadline of a value before its last part, or 0
	length     int   // so far, of the list or string whose parts are being converted
}

// unit converts the next record. The payload is copied.
func (s *records) unit(r *rdb.Record) (*Unit, error) {
	u := &Unit{Database: r.Database, Sets: r.Library == nil && r.Part == 0, Part: r.Part, More: r.More}
	switch {
	case r.Library != nil:
		u.Commands = [][][]byte{append(words("FUNCTION", "LOAD", "REPLACE"), r.Library)}
		return u, nil
	case r.Part == 0 && !r.More:
		u.Commands = [][][]byte{restoreCommand(r, r.Expires)}
		return u, nil
	}
	v, err := rdb.Decode(bytes.Clone(r.Payload), maxArgumentBytes)
	if err != nil {
		return nil, fmt.Errorf("the value of %.100q: %w", r.Key, err)
	}
	if r.Part == 0 {
		u.Commands, s.length = [][][]byte{restoreCommand(r, s.unfinished)}, lengthOf(v)
		return u, nil
	}
	u.Commands = addCommands(r, v, s.length)
	if v.Kind == rdb.List {
		u.Undo = words("LTRIM", string(r.Key), "0", strconv.Itoa(s.length-1))
	}
	s.length += lengthOf(v)
	switch {
	case r.More:
	case r.Expires != 0:
		u.Commands = append(u.Commands, append(words("PEXPIREAT"), r.Key, strconv.AppendInt(nil, r.Expires, 10)))
	case s.unfinished != 0:
		u.Commands = append(u.Commands, append(words("PERSIST"), r.Key))
	}
	return u, nil
}

func restoreCommand(r *rdb.Record, expires int64) [][]byte {
	restore := append(words("RESTORE"), r.Key, strconv.AppendInt(nil, expires, 10), bytes.Clone(r.Payload))
	return append(restore, words("REPLACE", "ABSTTL")...)
}

func lengthOf(v *rdb.Value) int {
	if v.Kind == rdb.String {
		return len(v.Elements[0])
	}
	return len(v.Elements)
}

// addCommands returns the commands that add a record's value to its key, which has a length.
func addCommands(r *rdb.Record, v *rdb.Value, length int) (commands [][][]byte) {
	switch key := r.Key; v.Kind {
	case rdb.StreamKind:
		return [][][]byte{{[]byte("KINDRED.XLOAD"), key, bytes.Clone(r.Payload)}}
	case rdb.String:
		text := v.Elements[0]
		zeros := len(text) - max(1, len(bytes.TrimLeft(text, "\x00"))) // a sparse bitmap stays sparse
		return [][][]byte{{[]byte("SETRANGE"), key, number(int64(length + zeros)), text[zeros:]}}
	case rdb.List:
		return [][][]byte{append([][]byte{[]byte("RPUSH"), key}, v.Elements...)}
	case rdb.Set:
		return [][][]byte{append([][]byte{[]byte("SADD"), key}, v.Elements...)}
	case rdb.ZSet:
		args := [][]byte{[]byte("ZADD"), key}
		for _, m := range v.Members {
			args = append(args, strconv.AppendFloat(nil, m.Score, 'g', -1, 64), m.Name)
		}
		return [][][]byte{args}
	case rdb.Hash:
		commands = [][][]byte{append([][]byte{[]byte("HSET"), key}, v.Elements...)}
		for i, at := range v.Deadlines {
			if at > 0 {
				commands = append(commands, append([][]byte{[]byte("HPEXPIREAT"), key, strconv.AppendInt(nil, at, 10)},
					append(words("FIELDS", "1"), v.Elements[2*i])...))
			}
		}
		return commands
	}
	panic("replication: a value of this type cannot be split into parts")
}

// Units reads the units of a stream of commands.
type Units struct {
	*Commands
	// Database is that of the next command. A stream begins at 0.
	Database int
}

// Next returns the next unit, with the errors of Commands.Next. An unfinished transaction counts as truncated input.
func (s *Units) Next() (*Unit, error) {
	begin := s.Offset()
	var inside *Unit
	for {
		args, err := s.Commands.Next()
		if err != nil {
			if inside != nil && errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		switch name := args[0]; {
		case bytes.EqualFold(name, []byte("select")) && len(args) == 2:
			n, err := strconv.Atoi(string(args[1]))
			if err != nil || n < 0 {
				return nil, fmt.Errorf("%w: database %.20q", ErrFormat, args[1])
			}
			s.Database = n
			if inside == nil {
				continue
			}
			if len(inside.Commands) == 0 {
				inside.Database = n
				continue
			}
			inside.Commands = append(inside.Commands, args)
		case bytes.EqualFold(name, []byte("multi")):
			inside = &Unit{Database: s.Database, Begin: begin}
		case bytes.EqualFold(name, []byte("exec")):
			if inside == nil {
				return nil, fmt.Errorf("%w: EXEC without MULTI", ErrFormat)
			}
			inside.End = s.Offset()
			if len(inside.Commands) == 0 {
				inside = nil
				continue
			}
			return inside, nil
		case inside != nil:
			inside.Commands = append(inside.Commands, args)
		default:
			return &Unit{Database: s.Database, Commands: [][][]byte{args}, Begin: begin, End: s.Offset()}, nil
		}
	}
}
