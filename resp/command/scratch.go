package command

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// Scratch holds arenas for data derived from a batch's commands. It is valid as long as the batch.
type Scratch struct {
	Bytes    mem.Arena[byte]
	Args     mem.Arena[[]byte]
	Commands mem.Arena[[][]byte]
	Keys     mem.Arena[object.Key]
	Names    mem.Strings // of keys, which may outlive the batch
}

func (s *Scratch) Clear() {
	s.Bytes.Clear()
	s.Args.Clear()
	s.Commands.Clear()
	s.Keys.Clear()
}

// CopyOf returns a deep copy of a command.
func CopyOf(args [][]byte) [][]byte {
	own, buf := make([][]byte, len(args)), make([]byte, 0, SizeOf(args))
	for i, arg := range args {
		start := len(buf)
		buf = append(buf, arg...)
		own[i] = buf[start:len(buf):len(buf)]
	}
	return own
}

func SizeOf(args [][]byte) (bytes int) {
	for _, arg := range args {
		bytes += len(arg)
	}
	return bytes
}
