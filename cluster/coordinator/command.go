package coordinator

import (
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Mode says what a command does to its keys, and so which quorums it needs and whether it may run twice.
type Mode uint8

const (
	// Write marks a command that may change its keys: it runs in the slot's applier and is acknowledged by W stores.
	Write Mode = 1 << iota
	// Read marks a command whose reply depends on what its keys hold: R stores are consulted before it runs. A blind
	// write, such as a plain SET, does without.
	Read
	// Idempotent marks a command that another coordinator may run again when the first did not answer in time.
	Idempotent
	// Untouched marks a command that does not count as a use of its keys.
	Untouched
	// StandIn marks a command that is sent to a fallback, since no primary answers its sender.
	StandIn
	// Paged marks a command whose caller takes long replies in pages: see Command.Rest.
	Paged
	// AtOnce marks a read of several keys or cells, between which no write may come. It runs in the slot's applier.
	AtOnce
	// Replay marks a command of a replicated stream, for which nothing has expired. Nodes below
	// transport.VersionClusterAdmin ignore it.
	Replay
)

// Command is one command on keys of one slot. It runs on the coordinator of the slot, wherever it was received.
type Command struct {
	// Args are the command's name and arguments. They stay unchanged until the command is done; those of StableArg
	// bytes and more for good, since copying them would be most of their cost.
	Args [][]byte
	// FirstKey, LastKey and Step are the positions of the keys in Args, as in the command table; all keys are in Slot.
	FirstKey, LastKey, Step int
	Slot                    object.Slot
	DB                      uint8
	// Element is the position of a member or field of the first key, for the store to look it up ahead; 0 for none. It
	// does not travel.
	Element int
	// Known are keys that the submitter has made already, for Key not to copy their names. They need not be all, and do
	// not travel.
	Known []object.Key
	// Proto is the RESP version, 2 or 3, that the reply is encoded in.
	Proto  uint8
	Mode   Mode
	Quorum quorum.Choice
	// Mark names a write that may be given to several coordinators, and takes effect once. Before is when the next may
	// be asked: from then on this one does not begin with it. The zero time: at any time.
	Mark   dedup.Mark
	Before time.Time
	// MayBeNear says that a read of one key may run on any replica that holds the same as its coordinator. Near says
	// that it is to: see near.go. The router sets that. Neither travels.
	MayBeNear, Near bool
	// Leads says that the node which runs the command is the first primary of Slot, as it does while all is well. The
	// coordinator sets it.
	Leads bool

	// By is the client that has sent the command, for clients that are told of changes; 0 when none asks.
	By uint64

	// Reply is the encoded RESP reply, appended to by the runner. It is to be sent only when Err is nil.
	Reply []byte
	// Rest is what follows Reply, nil when that is all. Only a command that is Paged has one, and its receiver must
	// close it.
	Rest Rest
	// Err is why there is no reply: ErrClusterDown, ErrNoQuorum or another error of this package.
	Err error

	// Silent says that nobody is told of what the command does to keys, by way of Events. It does not travel.
	Silent bool
	// Events are what the command did to keys, for subscribers. The runner adds them, in order, and begins anew each
	// time it runs the command.
	Events []events.Event

	// happened says that a store was found to hold the effect of an earlier attempt: whatever stores say from then on,
	// the command is not to run again.
	happened bool
	// promised are the replicas that take no effect of earlier attempts at a marked command, when there were some.
	promised []ring.NodeID

	pages *pages // takes the reply of a running command; nil when it is not to be cut
	first string // the name of the first key, once somebody asked for it
}

// Key is the key that argument i names.
func (c *Command) Key(i int) object.Key {
	if i != c.FirstKey {
		return object.Key{DB: c.DB, Name: c.name(i)}
	}
	if c.first == "" {
		c.first = c.name(i)
	}
	return object.Key{DB: c.DB, Name: c.first}
}

// mostKnown is how many keys are looked through for a name. More take longer than a copy.
const mostKnown = 16

// name is argument i as a string.
func (c *Command) name(i int) string {
	if len(c.Known) <= mostKnown {
		for _, key := range c.Known {
			if key.Name == string(c.Args[i]) {
				return key.Name
			}
		}
	}
	return string(c.Args[i])
}

// Keys calls yield with each key of the command.
func (c *Command) Keys(yield func(object.Key) bool) {
	for i := c.FirstKey; i <= c.LastKey && i < len(c.Args); i += max(1, c.Step) {
		if !yield(c.Key(i)) {
			return
		}
	}
}

// StableArg is from how many bytes on an argument of a command stays as it is even when the command is done.
const StableArg = 1 << 20

// largeWrite is from how many bytes of arguments on a command takes its time to write.
const largeWrite = 1 << 20

// large reports whether the command writes much.
func (c *Command) large() bool {
	if c.Mode&Write == 0 {
		return false
	}
	size := 0
	for _, arg := range c.Args {
		size += len(arg)
	}
	return size >= largeWrite
}

// Runner runs commands at their coordinator. It looks the command up by Args[0], reads and edits through access, and
// appends the reply to c.Reply. It must decide by access and c alone, so that every node gives the same answer.
type Runner interface {
	Run(access *engine.Access, c *Command)
}

// again reports whether other nodes were asked to run the command before.
func (c *Command) again() bool { return c.Mark.Marked() && c.Mark.Attempt > 0 }
