package command

import (
	"bytes"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// Block describes a command that waits until one of its keys has an element to pop. It pops with an ordinary command,
// and is only as atomic as that command.
type Block struct {
	// Kind is the required type of the keys.
	Kind object.Kind
	// Read parses the arguments. If they are invalid it replies with an error and returns false.
	Read func(r *Request) (Wanted, bool)
	// Attempt returns the non-blocking command that pops from the first of some keys that has elements: a keyed
	// command, or one with MayWait. That command replies null if there is nothing to pop.
	Attempt func(args [][]byte, w *Wanted, keys [][]byte) [][]byte
	// Reply converts the attempt's reply to the client's.
	Reply func(w *resp.Writer, reply []byte)
	// Scalar says that the reply is no array. Nor then is its null in a transaction, unlike that of a timeout.
	Scalar bool
	// Undo returns the command that puts back what an attempt has taken. It is nil if nothing can be lost.
	Undo func(attempt [][]byte, reply []byte) [][]byte
}

// Wanted is what a blocking command waits for.
type Wanted struct {
	First, Last int           // the positions of the keys
	Timeout     time.Duration // 0: none
	Count       int64         // the maximum number of elements to pop; 0 means one
	Exact       bool          // fewer than Count are of no use
}

const (
	// MaxWaitKeys limits the keys that one client waits for, since all of them are announced every second.
	MaxWaitKeys  = 8192
	ErrManyKeys  = "ERR too many keys to wait for"
	ErrUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
	ErrMoved     = "TRYAGAIN the key has moved to another region"
)

// WaitEnd is why a client stopped waiting without being served.
type WaitEnd uint8

const (
	NotEnded WaitEnd = iota
	EndedByTimeout
	EndedByUnblock // CLIENT UNBLOCK id ERROR
	EndedByHangUp
	EndedByMove // REGION PLACE has moved a key
)

func IsNull(reply []byte) bool {
	return bytes.HasPrefix(reply, []byte("$-1")) || bytes.HasPrefix(reply, []byte("*-1")) ||
		bytes.HasPrefix(reply, []byte("_"))
}
