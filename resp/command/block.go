package command

import (
	"bytes"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// Block makes a command wait until one of its keys has something to take. It takes by an ordinary command, and is
// not more atomic than that one.
type Block struct {
	// Kind is the type that the keys must be of.
	Kind object.Kind
	// Read reads the arguments. When they are wrong the error is the reply.
	Read func(r *Request) (Wanted, bool)
	// Attempt is the command that takes what a key has: a keyed one, or one with MayWait. Its reply is null or empty
	// when there is nothing.
	Attempt func(args [][]byte, w *Wanted, key []byte) [][]byte
	// Reply makes the reply of that of the attempt; nil: it is the same.
	Reply func(w *resp.Writer, key, reply []byte)
	// Undo is the command that puts back what was taken for a client that is gone; nil: nothing is lost.
	Undo func(args [][]byte, key, reply []byte) [][]byte
}

// Wanted is what a blocking command waits for.
type Wanted struct {
	First, Last int           // the positions of the keys
	Timeout     time.Duration // 0: none
	Count       int64         // how many elements the command takes at most; 0: one
}

const (
	// MaxWaitKeys bounds the keys that one client waits for: all are told of every second.
	MaxWaitKeys  = 8192
	ErrManyKeys  = "ERR too many keys to wait for"
	ErrUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
)

// WaitEnd is why a client has ceased to wait without anything to take.
type WaitEnd uint8

const (
	NotEnded WaitEnd = iota
	EndedByTimeout
	EndedByUnblock // CLIENT UNBLOCK id ERROR
	EndedByHangUp
)

// TookNothing reports whether a pop had nothing to take: its reply is null, or of some commands empty.
func TookNothing(reply []byte) bool { return IsNull(reply) || bytes.HasPrefix(reply, []byte("*0")) }

func IsNull(reply []byte) bool {
	return bytes.HasPrefix(reply, []byte("$-1")) || bytes.HasPrefix(reply, []byte("*-1")) ||
		bytes.HasPrefix(reply, []byte("_"))
}
