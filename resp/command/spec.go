package command

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/internal/wire"
)

// MigratedKeys returns the key positions of MIGRATE: the third argument, or all after KEYS.
func MigratedKeys(args [][]byte) (first, last int) {
	for i := 6; i < len(args); i++ {
		switch {
		case EqualFold(args[i], "auth"):
			i++
		case EqualFold(args[i], "auth2"):
			i += 2
		case EqualFold(args[i], "keys"):
			if i+1 == len(args) {
				return 0, 0
			}
			return i + 1, len(args) - 1
		}
	}
	return 3, 3
}

// Spec describes one command, and is one entry of the Table. Positions are indexes into the arguments, where the
// command's name is 0. The package comment explains how the function fields select where the command runs.
type Spec struct {
	// Name is the command's name in lower case. For a subcommand it excludes the container's name.
	Name string
	// Arity is the number of arguments, including the name and any container's name. -n means at least n.
	Arity int
	// Flags are the Redis command flags, such as WriteFlag and DenyOOM.
	Flags Flags
	// Category holds the ACL categories. The table adds those implied by Flags, such as @read and @slow.
	Category Category
	// OnField, if set on a command of @string, reports whether the arguments name a hash field. That form also needs
	// the permission of a command of @hash.
	OnField func(args [][]byte) bool
	// Tips are the hints for clients and proxies that COMMAND INFO returns.
	Tips []string

	// FirstKey and LastKey are the positions of the first and last key, and KeyStep is the distance between keys.
	// FirstKey 0 means none. A negative LastKey counts from the end: -1 is the last argument.
	FirstKey, LastKey, KeyStep int
	// Element is the position of the member or field that a single-key command looks up, as in SISMEMBER, or 0. A
	// negative position counts from the end.
	Element int
	// NoDryRun is set if Run has effects beyond its Access, its reply and the statistics: see Handler.DryRun.
	NoDryRun bool
	// NumKeys is the position of a numkeys argument that precedes the keys, or 0. FirstKey is then 0, or the position
	// of an extra key before numkeys, which a command with Run must not have. KeyStep applies if it is above 1.
	NumKeys int
	// Keyword is a lower-case word, such as XREAD's "streams", after which the first half of the remaining arguments
	// are keys. FirstKey is then 0.
	Keyword string
	// StoreFrom is the first position at which STORE or STOREDIST, each followed by a key, may appear. It is 0 for
	// commands without these options.
	StoreFrom int
	// Target, if set, returns the position of a destination key given by an option, or 0 if there is none.
	Target func(args [][]byte) int
	// KeyFlags say what the command does to each key. The last entry applies to all remaining keys.
	KeyFlags []KeyFlags
	// KeyFlagsOf computes the key flags from the arguments, for a command with KeyVariableFlags.
	KeyFlagsOf func(args [][]byte) KeyFlags

	// Group, Since, Summary and Complexity are for COMMAND DOCS. Since is the version of Redis, or Kindred's own for a
	// command that Redis does not have.
	Group, Since, Summary, Complexity string
	// Usage is the syntax of the arguments, for HELP and COMMAND DOCS: see package connection.
	Usage string
	// Secrets is set if arguments may be passwords or private keys.
	Secrets Secrets
	// Deprecated names the replacement of a deprecated command, and is otherwise empty.
	Deprecated string
	// DeprecatedSince is the Redis version that deprecated the command.
	DeprecatedSince string

	// Subcommands make the command a container, such as CLIENT. The container's own function, if any, runs when no
	// subcommand is given.
	Subcommands []Spec

	// Mode says how a keyed command is replicated: whether it reads or writes, and whether it is idempotent.
	Mode cluster.Mode
	// AllowFollowerRead lets a single-key read run on the replica that the client is connected to. That pays off for
	// small objects, on which replicas usually agree.
	AllowFollowerRead bool
	// RunsOthers means that its keys are used by the commands in its arguments.
	RunsOthers bool
	// NodesOnly hides a command from clients and their scripts.
	NodesOnly bool
	// InPlace lets a command without the flag Fast run in place, because it is fast with a few small keys.
	InPlace bool
	// ModeOf, if set, replaces Mode and computes it from the arguments. Only their number has been validated.
	ModeOf func(args [][]byte) cluster.Mode
	// Run executes a keyed command at the coordinator of its slot, or within a transaction. It must not block.
	Run func(*Call)
	// RunSimple, if set on a write of one key, is tried before Run, except in transactions.
	RunSimple SimpleRun
	// Merge, if set, allows the command to be split by slot, and combines the replies of the parts.
	Merge Merge
	// Local executes a command on the client's node. It must not block.
	Local func(*Request)
	// Block describes a command that waits for other clients. It excludes Run, Local and MayWait.
	Block *Block
	// Immediate, if set on a command with the flag Blocking, returns the keyed command that a standalone node tries
	// first, in place. It reports false if there is none for these arguments, or they are invalid.
	Immediate func(*Request) (Immediate, bool)
	// MayWait executes a command that may block, on the client's node. With Run, it handles keys in several slots.
	MayWait func(*Request)
	// Quick, if set, is a non-blocking fast path for MayWait. If it returns false, MayWait continues with the same
	// request.
	Quick func(*Request) bool
	// Pushes says that the replies are push messages, which CLIENT REPLY OFF does not suppress. The Quick
	// of such a command leaves it to the pipeline to wait until other nodes know of the subscriptions.
	Pushes bool
	// IsScript marks EVAL, FCALL and their variants. Their MayWait runs as a transaction, although they have the
	// NoScript flag.
	IsScript bool
	// WaitsLong says that MayWait may block for a long time, like a command with the Blocking flag. The pipeline then
	// copies its batch, and does not run the command as a transaction.
	WaitsLong bool
	// NeedsMayWait, if set on a command with both Run and MayWait, reports whether these arguments need MayWait even if
	// all keys are in one slot.
	NeedsMayWait func(args [][]byte) bool
	// Notify emits the keyspace events of a keyed command after Run, if events are enabled: see notifier.go.
	Notify func(*Notifier)
	// Fallback, if set, returns the command to send instead to a node of an earlier release, which lacks this one.
	Fallback func(args [][]byte) [][]byte
	// Inner is set for a prefix such as QUORUM. It returns the wrapped command, and may set Request.Quorum for it. If
	// it returns nil, it has already replied.
	Inner func(*Request) [][]byte

	// The remaining fields are set by NewTable.
	ID       int              // index into Table.All and the statistics
	fullName string           // "get", or "client|id" for a subcommand
	Parent   *Spec            // the container of a subcommand, or nil
	oneKey   bool             // the first argument is the only key
	inPlace  bool             // see MayRunInPlace
	children map[string]*Spec // Subcommands by name
}

// WithDefaults sets the category and group, and the defaults of unset fields: one key at position 1, the group's
// version, and O(1) complexity.
func (s Spec) WithDefaults(of Category, group, since string) Spec {
	s.Category, s.Group = of, group
	if s.FirstKey == 0 && s.NumKeys == 0 {
		s.FirstKey, s.LastKey, s.KeyStep = 1, 1, 1
	}
	if s.Since == "" {
		s.Since = since
	}
	if s.Complexity == "" {
		s.Complexity = "O(1)"
	}
	return s
}

// WithUsage returns s with Usage set.
func (s Spec) WithUsage(usage string) Spec {
	s.Usage = usage
	return s
}

// FullName is the name as statistics and errors show it: "get", "client|id".
func (s *Spec) FullName() string { return s.fullName }

// Keyed reports whether the command runs at the coordinator of its keys.
func (s *Spec) Keyed() bool { return s.Run != nil }

// ArityOK reports whether a command may have n arguments, including its name. For commands like MSET it also checks
// that no key is missing its value.
func (s *Spec) ArityOK(n int) bool {
	return s.Fits(n) && (s.KeyStep <= 1 || s.LastKey != -1 || n < s.FirstKey || (n-s.FirstKey)%s.KeyStep == 0)
}

// Fits reports whether Arity alone allows n arguments.
func (s *Spec) Fits(n int) bool {
	if s.Arity >= 0 {
		return n == s.Arity
	}
	return n >= -s.Arity
}

// KeywordFrom returns the first position at which Keyword may appear. At least a key and its argument follow it.
func (s *Spec) KeywordFrom() int { return -s.Arity - 3 }

// ModeFor returns the mode of a keyed command with these arguments.
func (s *Spec) ModeFor(args [][]byte) cluster.Mode {
	if s.ModeOf != nil {
		return s.ModeOf(args)
	}
	return s.Mode
}

// elementAt returns the position of Element in args, or 0 if there is none.
func (s *Spec) elementAt(args [][]byte) int {
	if s.Element < 0 {
		return s.Element + len(args)
	}
	return s.Element
}

// Keys returns the inclusive range of key positions in a command. first is 0 if it has no keys or an invalid key count.
func (s *Spec) Keys(args [][]byte) (first, last, step int) {
	if s.oneKey && len(args) > 1 {
		return 1, 1, 1
	}
	switch {
	case s.NumKeys > 0:
		first, last = s.numbered(args)
		return first, last, max(1, s.KeyStep)
	case s.Keyword != "":
		first, last = s.afterKeyword(args)
		return first, last, 1
	case s.fullName == "migrate":
		first, last = MigratedKeys(args)
		return first, last, 1
	}
	n := len(args)
	if s.FirstKey == 0 || s.FirstKey >= n {
		return 0, 0, 1
	}
	first, last, step = s.FirstKey, s.LastKey, max(1, s.KeyStep)
	if last < 0 {
		last += n
	}
	last = min(last, n-1)
	return first, last - (last-first)%step, step
}

// numbered returns the range of the keys that follow a numkeys argument.
func (s *Spec) numbered(args [][]byte) (first, last int) {
	if s.NumKeys >= len(args) {
		return 0, 0
	}
	n, ok := wire.ParseInt(args[s.NumKeys])
	step := max(1, s.KeyStep)
	if !ok || n < 1 || n > int64((len(args)-1-s.NumKeys)/step) {
		return 0, 0
	}
	return s.NumKeys + 1, s.NumKeys + 1 + (int(n)-1)*step
}

// afterKeyword returns the range of the keys that follow Keyword: the first half of the remaining arguments. A group or
// a consumer may be named like Keyword; the values of all other options are numbers.
func (s *Spec) afterKeyword(args [][]byte) (first, last int) {
	for i := 1; i < len(args); i++ {
		if EqualFold(args[i], "group") {
			i += 2
		} else if EqualFold(args[i], s.Keyword) {
			if n := (len(args) - i - 1) / 2; n > 0 {
				return i + 1, i + n
			}
			break
		}
	}
	return 0, 0
}

// Misnumbered returns a Spec.NeedsMayWait that detects an invalid numkeys at position at. Such a command has no slot,
// so MayWait handles it.
func Misnumbered(at int) func(args [][]byte) bool {
	return func(args [][]byte) bool {
		first, _ := (&Spec{NumKeys: at}).numbered(args)
		return first == 0
	}
}

// Flags are Redis's command flags.
type Flags uint32

// The flags, in the order in which COMMAND INFO lists them.
const (
	WriteFlag       Flags = 1 << iota // may change keys
	ReadOnly                          // reads keys and changes none
	DenyOOM                           // may need memory
	Admin                             // administration
	PubSub                            // publish and subscribe
	NoScript                          // not from scripts
	Blocking                          // may wait for another client
	Loading                           // also while the data is loading
	Stale                             // also on a stale replica
	SkipMonitor                       // not shown by MONITOR
	SkipSlowlog                       // not kept by SLOWLOG
	Asking                            // accepted during a slot's migration
	Fast                              // constant or logarithmic time
	NoAuth                            // before authentication
	NoMandatoryKeys                   // keys are optional
	NoAsyncLoading                    // not during a background load
	NoMulti                           // not in a transaction
	MovableKeys                       // key positions depend on the arguments
	AllowBusy                         // also while a script runs
)

// FlagNames are the names of the flags, by bit.
var FlagNames = [...]string{
	"write", "readonly", "denyoom", "admin", "pubsub", "noscript", "blocking", "loading", "stale", "skip_monitor",
	"skip_slowlog", "asking", "fast", "no_auth", "no_mandatory_keys", "no_async_loading", "no_multi", "movablekeys",
	"allow_busy",
}

// Category is a set of Redis's ACL categories.
type Category uint32

// The categories, in the order in which COMMAND INFO lists them.
const (
	CatKeyspace Category = 1 << iota
	CatRead
	CatWrite
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatString
	CatBitmap
	CatHyperLogLog
	CatGeo
	CatStream
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting
)

// CategoryNames are the names of the categories, by bit.
var CategoryNames = [...]string{
	"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo", "stream",
	"pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting",
}

// implied are the categories that follow from flags.
func implied(f Flags, c Category) Category {
	for _, rule := range []struct {
		flag Flags
		cat  Category
	}{
		{WriteFlag, CatWrite}, {ReadOnly, CatRead}, {Admin, CatAdmin | CatDangerous}, {PubSub, CatPubSub},
		{Fast, CatFast}, {Blocking, CatBlocking},
	} {
		if f&rule.flag != 0 && (rule.cat != CatRead || c&CatScripting == 0) { // a script is not a read
			c |= rule.cat
		}
	}
	if c&CatFast == 0 {
		c |= CatSlow
	}
	return c
}

// KeyFlags describe what a command does to a key.
type KeyFlags uint16

// The key flags, in the order in which COMMAND INFO lists them.
const (
	KeyRO            KeyFlags = 1 << iota // reads the value
	KeyRW                                 // reads and changes it
	KeyOW                                 // overwrites it
	KeyRM                                 // removes the key
	KeyAccess                             // returns or uses the value
	KeyUpdate                             // changes the value
	KeyInsert                             // adds to the value
	KeyDelete                             // removes from the value
	KeyNotKey                             // is routed like a key, but is not one
	KeyIncomplete                         // there may be more keys
	KeyVariableFlags                      // depends on the arguments
)

// KeyFlagNames are the names of the key flags, by bit.
var KeyFlagNames = [...]string{
	"RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "not_key", "incomplete", "variable_flags",
}

// NoTouchMode returns cluster.NoTouch if a client's command must not count as a use of its keys, and 0 otherwise.
func (s *Spec) NoTouchMode(clientNoTouch bool) cluster.Mode {
	if clientNoTouch && s.Name != "touch" { // TOUCH always counts, as in Redis
		return cluster.NoTouch
	}
	return 0
}
