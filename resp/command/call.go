package command

import (
	"cmp"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// Call is one keyed command at its coordinator. It is valid during the command's Run; Args and what is read through
// Access must be copied to be kept.
type Call struct {
	Access *engine.Access
	// Args are the command's name and arguments; their number suits the row's arity.
	Args [][]byte
	DB   uint8
	// Reply takes the reply: exactly one value.
	Reply resp.Writer
	// Settings are the node's at the start of the command.
	Settings *Settings

	spec    *Spec
	Handler *Handler
	Command *cluster.Command
	// Gathering says that what is replied with goes behind something that is not known yet.
	Gathering int
	Pieces    [][]byte // of the reply, before Reply: see value

	longestReply int
	measured     bool // by WillBeTooLong
}

// Spec is the command's row.
func (c *Call) Spec() *Spec { return c.spec }

// Key is the key that argument i names.
func (c *Call) Key(i int) object.Key { return c.Command.Key(i) }

// Lookup is what a client sees of a key, nil when it does not exist. It counts among the keyspace hits and misses that
// INFO shows; a command that only looks in order to change the key uses Access.Object.
func (c *Call) Lookup(key object.Key) *object.Object {
	o, _ := c.LookupRaw(key)
	return o
}

// LookupRaw is Lookup that gives what the store knows of the key as well: the two are of one moment.
func (c *Call) LookupRaw(key object.Key) (o, raw *object.Object) {
	raw = c.Access.Raw(key)
	o = c.Access.Shown(raw)
	switch {
	case c.Command.Silent: // no client has asked for the key
	case o == nil:
		c.Handler.Stats.Misses.Add(1)
		c.noteMiss(key)
	default:
		c.Handler.Stats.Hits.Add(1)
	}
	return o, raw
}

// Is reports whether argument i is the word, which is given in lower case.
func (c *Call) Is(i int, word string) bool { return EqualFold(c.Args[i], word) }

// Int reads argument i as a 64-bit integer. When it is none the error is the reply.
func (c *Call) Int(i int) (n int64, ok bool) {
	if n, ok = ParseInt(c.Args[i]); !ok {
		c.Fail(ErrNotInteger)
	}
	return n, ok
}

// TooLong reports that the reply, which began at start, has become too long to be made in memory. The error is the
// reply then.
func (c *Call) TooLong(start int) bool { return c.tooLong(start, len(c.Reply.Buf)-start) }

// LongestReply bounds a reply that is made in memory, in bytes. It is lower in scripts.
func (c *Call) LongestReply() int { return cmp.Or(c.longestReply, c.Handler.LongestReply) }

// WillBeTooLong is TooLong for a reply of which done values out of all are written. When those suggest that it will be
// too long, the others are measured by length(i), so that it is refused before it is built.
func (c *Call) WillBeTooLong(start, done, all int, length func(i int) int) bool {
	size := len(c.Reply.Buf) - start
	if size > worthMeasuring && !c.measured && size/done*all > c.LongestReply() {
		c.measured = true
		for i := done; i < all && size <= c.LongestReply(); i++ {
			size += length(i)
		}
	}
	return c.tooLong(start, size)
}

// worthMeasuring is the length of a reply from which on its rest may be measured.
const worthMeasuring = 64 << 10

func (c *Call) tooLong(start, size int) bool {
	if size <= c.LongestReply() {
		return false
	}
	c.Reply.Buf = c.Reply.Buf[:start]
	c.Fail(ErrReplyTooLong)
	return true
}

// Fail makes an error the reply: its full text, the code first.
func (c *Call) Fail(text string) { c.Reply.Error(text) }

// FailSubcommand is the reply to wrong arguments of a subcommand.
func (c *Call) FailSubcommand() { c.Reply.Error(SubcommandFault(c.spec.Parent, c.Args)) }
