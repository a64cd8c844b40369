package command

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// Scratch is memory for what a pipeline makes of the commands of its batch. It is valid as long as the batch.
type Scratch struct {
	Bytes    mem.Arena[byte]
	Args     mem.Arena[[]byte]
	Commands mem.Arena[[][]byte]
	Keys     mem.Arena[object.Key]
}

func (s *Scratch) Clear() {
	s.Bytes.Clear()
	s.Args.Clear()
	s.Commands.Clear()
	s.Keys.Clear()
}

// CopyOf is a command in memory of its own.
func CopyOf(args [][]byte) [][]byte {
	own, room := make([][]byte, len(args)), make([]byte, 0, SizeOf(args))
	for i, arg := range args {
		start := len(room)
		room = append(room, arg...)
		own[i] = room[start:len(room):len(room)]
	}
	return own
}

func SizeOf(args [][]byte) (bytes int) {
	for _, arg := range args {
		bytes += len(arg)
	}
	return bytes
}
