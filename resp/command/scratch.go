package command

import (
	"strings"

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

// keepReply bounds the bytes of a reply buffer that is kept for reuse.
const keepReply = 4 << 10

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

// sharedNames bounds the bytes of names that are one allocation: a name that is kept keeps all of it.
const sharedNames = 512

// appendKeys appends the keys of some names in a database.
func appendKeys(keys []object.Key, db uint8, names [][]byte) []object.Key {
	var room strings.Builder
	left := SizeOf(names)
	for _, name := range names {
		if len(name) > room.Cap()-room.Len() {
			room.Reset()
			room.Grow(max(len(name), min(left, sharedNames)))
		}
		room.Write(name)
		keys, left = append(keys, object.Key{DB: db, Name: room.String()[room.Len()-len(name):]}), left-len(name)
	}
	return keys
}
