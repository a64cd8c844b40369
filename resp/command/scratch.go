package command

import (
	"strings"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// scratch is memory for what a pipeline makes of the commands of its batch. It is valid as long as the batch.
type scratch struct {
	bytes    mem.Arena[byte]
	args     mem.Arena[[]byte]
	commands mem.Arena[[][]byte]
	keys     mem.Arena[object.Key]
}

func (s *scratch) clear() {
	s.bytes.Clear()
	s.args.Clear()
	s.commands.Clear()
	s.keys.Clear()
}

// copyOf is a command in memory of its own.
func copyOf(args [][]byte) [][]byte {
	own, room := make([][]byte, len(args)), make([]byte, 0, sizeOf(args))
	for i, arg := range args {
		start := len(room)
		room = append(room, arg...)
		own[i] = room[start:len(room):len(room)]
	}
	return own
}

func sizeOf(args [][]byte) (bytes int) {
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
	left := sizeOf(names)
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
