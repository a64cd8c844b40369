package coordinator

import (
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// Mode says what a command does to its keys, and so which quorums it needs and whether it may run twice.
type Mode uint16

const (
	// Write marks a command that may change its keys: it runs on the slot's shard and is acknowledged by W stores.
	Write Mode = 1 << iota
	// Read marks a command whose reply depends on its keys' values: R stores are consulted before it runs. A blind
	// write, such as a plain SET, does not have it.
	Read
	// Idempotent marks a command that another coordinator may run again when the first did not answer in time.
	Idempotent
	// NoTouch marks a command that does not count as a use of its keys.
	NoTouch
	// Fallback marks a command that is sent to a fallback because its sender reaches no primary.
	Fallback
	// Paged marks a command whose caller accepts long replies in pages: see Command.Remainder.
	Paged
	// Atomic marks a read of several keys or cells that no write may interleave with. It runs on the slot's shard.
	Atomic
	// Replay marks a command of a replicated stream, for which nothing has expired. Nodes below
	// transport.VersionClusterAdmin ignore it.
	Replay

	// The remaining modes are not sent to peers.

	// Patches marks a command that overwrites a part of a string.
	Patches
	// Isolated marks a read that must see all or nothing of an ordered transaction, even if its nodes fail.
	Isolated
	// Blind marks a part of a transaction that reads only in order to supersede what it finds, as MSET does.
	Blind
	// AtMostOnce marks a command that goes to a second coordinator only if it cannot have run at the first.
	AtMostOnce
)

// Command is one command on keys of one slot. It runs on the coordinator of the slot, wherever it was received.
type Command struct {
	// Args are the command's name and arguments. They must not change until the command is done. Arguments of StableArg
	// bytes or more must never change, because copying them would be most of their cost.
	Args [][]byte
	// FirstKey, LastKey and KeyStep locate the keys in Args, as in the command table. All keys are in Slot.
	FirstKey, LastKey, KeyStep int
	Slot                       object.Slot
	DB                         uint8
	// Element is the position in Args of a member or field of the first key, which the store may prefetch; 0 for none.
	// It is not sent to peers.
	Element int
	// Known holds keys that the submitter has already built, so that Key need not copy their names. It may be
	// incomplete, and is not sent to peers.
	Known []object.Key
	// Proto is the RESP version, 2 or 3, that the reply is encoded in.
	Proto  uint8
	Mode   Mode
	Quorum ring.Quorum
	// RequestID identifies a write that may be sent to several coordinators and must take effect once. Before is the
	// start deadline, after which the sender may turn to the next coordinator; zero means none. A local write has
	// no id, unless it ends with ErrLate. A forwarded read has one if a write of its slot follows it.
	RequestID dedup.RequestID
	Before    time.Time
	// AllowFollowerRead is set for a single-key read that may run on any replica that agrees with its coordinator. The
	// router sets FollowerRead if it does run that way: see follower_read.go. Neither is sent to peers.
	AllowFollowerRead, FollowerRead bool
	// AtFirstPrimary is set by the coordinator if it is the first primary of Slot, as it is in a healthy cluster.
	AtFirstPrimary bool

	// Rand, if set, is what the command draws members from, so that each run of a transaction draws the same. It is not
	// sent to peers.
	Rand *rand.Rand

	// By identifies the client that sent the command, for client tracking; 0 if that is not needed.
	By uint64
	// Forwarded is set for a transaction that another region runs. Such a command never reaches a coordinator.
	Forwarded *Forwarded

	// Reply is the encoded RESP reply, appended to by the runner. It is to be sent only when Err is nil.
	Reply []byte
	// Remainder continues Reply, and is nil if Reply is complete. Only a Paged command has one, and the receiver must
	// close it.
	Remainder Remainder
	// Err is why there is no reply: ErrClusterDown, ErrNoQuorum or another error of this package.
	Err error

	// Silent suppresses the command's keyspace events, hits and misses.
	Silent bool
	// Events are the command's keyspace events. The runner appends them in order, and resets them each time it runs the
	// command.
	Events []pubsub.Event

	// tookEffect is set once a store was found to hold the effect of an earlier attempt. The command must then never
	// run again, whatever stores respond later.
	tookEffect bool
	// epoch is that of the slot when the write was planned: see drains.
	epoch uint32
	// promised lists, for a retry, the replicas that have promised to reject earlier attempts.
	promised []ring.NodeID

	request *transport.Request // that has forwarded the command, or nil
	pages   *pages             // receives the reply while the command runs; nil if it is not paged
	first   string             // cached name of the first key
}

// Forwarded is consecutive transactions of a client whose keys have their home in another region.
type Forwarded struct {
	Home, User        string
	Commands, Replies []byte // in RESP
}

// Late reports whether the command's start deadline has passed.
func (c *Command) Late() bool { return !c.Before.IsZero() && !time.Now().Before(c.Before) }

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

// shareName builds the name of the first key in shared memory, so that Key need not allocate it.
func (c *Command) shareName(names *mem.Strings) {
	if c.first == "" && len(c.Known) == 0 && c.FirstKey < len(c.Args) {
		c.first = names.Of(c.Args[c.FirstKey])
	}
}

// maxKnown is the longest Known that is searched. Beyond it, copying the name is faster.
const maxKnown = 16

// name is argument i as a string.
func (c *Command) name(i int) string {
	if len(c.Known) <= maxKnown {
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
	for i := c.FirstKey; i <= c.LastKey && i < len(c.Args); i += max(1, c.KeyStep) {
		if !yield(c.Key(i)) {
			return
		}
	}
}

// ReadsSeveralKeys reports whether the command is an atomic read of more than one key.
func (c *Command) ReadsSeveralKeys() bool {
	return c.Mode&(Atomic|Write) == Atomic && c.LastKey > c.FirstKey
}

// StableArg is the size from which an argument remains unchanged even after its command is done.
const StableArg = 1 << 20

// largeWrite is the total argument size from which a write is considered slow.
const largeWrite = 1 << 20

// Large reports whether the command is a write of at least largeWrite bytes.
func (c *Command) Large() bool { return c.Mode&Write != 0 && c.Size() >= largeWrite }

// Size returns the bytes of the arguments.
func (c *Command) Size() (bytes int) {
	for _, arg := range c.Args {
		bytes += len(arg)
	}
	return bytes
}

// ExpireName is the name of the command that removes an expired key, or some of its expired fields.
const ExpireName = "kindred.expire"

// Runner runs commands at their coordinator. It looks the command up by Args[0], reads and edits through access, and
// appends the reply to c.Reply. It must decide by access and c alone, so that every node gives the same answer.
type Runner interface {
	Run(access *engine.Access, c *Command)
}

// SimpleRunner is a Runner that can run some writes on a simple key: see txn.SimpleFunc.
type SimpleRunner interface {
	// RunSimple reports false if the command needs Run. What it has appended to the reply is then removed.
	RunSimple(access *engine.SimpleAccess, c *Command) bool
}

// isRetry reports whether the command was sent to another coordinator before.
func (c *Command) isRetry() bool { return c.RequestID.IsSet() && c.RequestID.Attempt > 0 }
