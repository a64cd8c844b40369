package replication

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// Checkpoint identifies a checkpoint, which covers the keys of one slot in one database.
type Checkpoint struct {
	Slot     object.Slot
	Database int
}

// checkpointCommands set each checkpoint of some units to the last of them that has it.
func checkpointCommands(source string, entries []*entry) (commands []Command) {
	seen := map[Checkpoint]bool{}
	for _, e := range slices.Backward(entries) {
		for _, at := range e.checkpoints {
			if !seen[at] {
				seen[at] = true
				set := words("SET", command.CheckpointKey(at.Slot, at.Database))
				set = append(set, checkpointValue(source, e.unit.End))
				commands = append(commands, Command{command.CheckpointDatabase, set})
			}
		}
	}
	if len(commands) == 1 { // without SELECT, the transaction stays in one slot and needs no locks
		commands[0].Database, commands[0].Args[0] = entries[0].checkpoints[0].Database, []byte("KINDRED.MARK")
	}
	return commands
}

// checkpointValue encodes a checkpoint: the stream's name and its offset.
func checkpointValue(source string, end int64) []byte {
	return strconv.AppendInt([]byte(source+" "), end, 10)
}

// ParseCheckpoint decodes a checkpointValue. It returns 0 for a checkpoint of another stream.
func ParseCheckpoint(source string, text []byte) int64 {
	digits, ok := bytes.CutPrefix(text, []byte(source+" "))
	if !ok {
		return 0
	}
	end, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil {
		return 0
	}
	return end
}

// CheckpointReader is a Conn that can read checkpoints.
type CheckpointReader interface {
	Conn
	ReadMark(name string) ([]byte, error)
}

func readCheckpoint(c Conn, source string, m Checkpoint) (int64, error) {
	text, err := c.(CheckpointReader).ReadMark(command.CheckpointKey(m.Slot, m.Database))
	return ParseCheckpoint(source, text), err
}
