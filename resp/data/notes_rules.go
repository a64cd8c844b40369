package data

import (
	"bytes"
	"maps"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/resp/command"
)

// WithEvents attaches the keyspace notification rules to specs.
func WithEvents(specs []command.Spec) []command.Spec {
	rules := eventRules()
	for i := range specs {
		s := &specs[i]
		if s.Notify == nil { // a spec may have its own rule
			s.Notify = rules[s.Name]
		}
		for j := range s.Subcommands {
			s.Subcommands[j].Notify = rules[s.Name+"|"+s.Subcommands[j].Name]
		}
	}
	return specs
}

// eventRules returns, by command name, the rules that derive keyspace notifications from what a command did to its
// keys, in Redis 8's order. A command without a rule emits none.
func eventRules() map[string]func(*command.Notifier) {
	rules := map[string]func(*command.Notifier){
		"set": noteSet, "setex": noteSetWithin, "psetex": noteSetWithin, "mset": noteEachSet,
		"msetnx": noteEachSet, "getex": noteGetEx,
		"pfadd": noteAdded(pubsub.StringEvents, "pfadd"), "setbit": noteBits, "bitfield": noteBitField,
		"bitop": noteStored(pubsub.StringEvents, "set"),
		"del":   noteRemoved, "unlink": noteRemoved, "getdel": noteRemoved,
		"expire": noteExpire, "pexpire": noteExpire, "expireat": noteExpire, "pexpireat": noteExpire,
		"rename": noteRename, "renamenx": noteRename, "copy": noteMade(1, "copy_to"),
		"restore": noteMade(0, "restore"), "restore-asking": noteMade(0, "restore"),
		"setnx": noteEachSet, "getset": noteEachSet,
		"lmove": noteListMove, "lmovem": noteListMove, "rpoplpush": noteListMove,
		"lmpop": notePops(pubsub.ListEvents, "lpop", "rpop", listSides),
		"ltrim": noteTrim,
		"sadd":  noteAdded(pubsub.SetEvents, "sadd"), "smove": noteSetMove,
		"sunionstore": noteStored(pubsub.SetEvents, "sunionstore"),
		"sinterstore": noteStored(pubsub.SetEvents, "sinterstore"),
		"sdiffstore":  noteStored(pubsub.SetEvents, "sdiffstore"),
		"zadd":        noteScores, "zincrby": noteScores,
		"zmpop":            notePops(pubsub.SortedSetEvents, "zpopmin", "zpopmax", scoreSides),
		"zrangestore":      noteStored(pubsub.SortedSetEvents, "zrangestore"),
		"geosearchstore":   noteStored(pubsub.SortedSetEvents, "geosearchstore"),
		"kindred.geostore": noteStored(pubsub.SortedSetEvents, "georadiusstore"), "kindred.combine": noteCombined,
		"xadd": noteAddition, "kindred.xreadgroup": noteConsumer, "xclaim": noteConsumer, "xautoclaim": noteConsumer,
		"kindred.ranked": noteInternal, "kindred.items": noteStored(pubsub.ListEvents, "sortstore"),
		"kindred.expire": noteExpired,
	}
	maps.Copy(rules, hashEventRules())
	// These commands always emit the same event.
	for class, names := range map[pubsub.EventClass]map[string][]string{
		pubsub.StringEvents: {
			"append": {"append"}, "setrange": {"setrange"}, "incrby": {"incr", "decr", "incrby", "decrby"},
			"incrbyfloat": {"incrbyfloat"}, "pfadd": {"pfmerge"},
		},
		pubsub.ListEvents: {
			"lpush": {"lpush", "lpushx"}, "rpush": {"rpush", "rpushx"}, "lpop": {"lpop"}, "rpop": {"rpop"},
			"linsert": {"linsert"}, "lset": {"lset"},
			"lrem": {"lrem"},
		},
		pubsub.SetEvents: {"srem": {"srem"}, "spop": {"spop"}},
		pubsub.SortedSetEvents: {
			"zadd": {"geoadd"}, "zrem": {"zrem"}, "zpopmin": {"zpopmin"}, "zpopmax": {"zpopmax"},
			"zremrangebyrank": {"zremrangebyrank"}, "zremrangebyscore": {"zremrangebyscore"},
			"zremrangebylex": {"zremrangebylex"},
		},
		pubsub.StreamEvents: {
			"xdel": {"xdel"}, "xtrim": {"xtrim"}, "xsetid": {"xsetid"}, "xgroup-create": {"xgroup|create"},
			"xgroup-setid":   {"xgroup|setid"},
			"xgroup-destroy": {"xgroup|destroy"}, "xgroup-createconsumer": {"xgroup|createconsumer"},
			"xgroup-delconsumer": {"xgroup|delconsumer"},
		},
		pubsub.GenericEvents: {"persist": {"persist"}},
	} {
		for name, commands := range names {
			for _, command := range commands {
				rules[command] = noteChange(class, name)
			}
		}
	}
	return rules
}

// noteChange is the rule for a command that emits one event for any change to its first key, which it may delete.
func noteChange(class pubsub.EventClass, name string) func(*command.Notifier) {
	return func(n *command.Notifier) {
		if n.Changed(0) {
			n.Emit(0, class, name)
			n.Emptied(0)
		}
	}
}

// noteStored is the rule for commands that store a result in their first key, or delete the key if the result is empty.
func noteStored(class pubsub.EventClass, name string) func(*command.Notifier) {
	return func(n *command.Notifier) {
		if n.Exists(0) {
			n.Replaced(0)
			n.Emit(0, class, name)
		} else {
			n.Emptied(0)
		}
	}
}

// noteMade is the rule for commands that reply 1 or OK if they have created key i.
func noteMade(i int, name string) func(*command.Notifier) {
	return func(n *command.Notifier) {
		switch {
		case replied(n, ":0"):
		case n.Exists(i):
			noteArrival(n, i, name)
		default: // its deadline has passed
			n.Emptied(i)
		}
	}
}

// noteArrival emits the events of a key that was copied, moved or restored. Any old value is deleted first, so the key
// counts as new.
func noteArrival(n *command.Notifier, i int, name string) {
	n.Keys[i].Was = false
	n.Emit(i, pubsub.GenericEvents, name)
	n.Replaced(i)
}

// replied reports whether the reply is the given line.
func replied(n *command.Notifier, line string) bool { return string(n.Text()) == line+"\r\n" }

// noteAdded is the rule for commands that reply with the number of new elements.
func noteAdded(class pubsub.EventClass, name string) func(*command.Notifier) {
	return func(n *command.Notifier) {
		if !replied(n, ":0") {
			n.Emit(0, class, name)
		}
	}
}

func noteRemoved(n *command.Notifier) {
	for i := range n.Keys {
		n.Emptied(i)
	}
}

func noteSet(n *command.Notifier) {
	if !n.Exists(0) { // its deadline has passed
		n.Emptied(0)
		return
	}
	if !n.Changed(0) {
		return
	}
	n.Replaced(0)
	n.Emit(0, pubsub.StringEvents, "set")
	if len(n.Args) > 3 {
		if o, _ := parseSet(n.Args, 3, forSet); o.unit != noUnit {
			n.Emit(0, pubsub.GenericEvents, "expire")
		}
	}
}

func noteSetWithin(n *command.Notifier) {
	n.Replaced(0)
	n.Emit(0, pubsub.StringEvents, "set")
	n.Emit(0, pubsub.GenericEvents, "expire")
}

func noteEachSet(n *command.Notifier) {
	for i := range n.Keys {
		if n.Changed(i) {
			n.Replaced(i)
			n.Emit(i, pubsub.StringEvents, "set")
		}
	}
}

func noteGetEx(n *command.Notifier) {
	switch o, _ := parseSet(n.Args, 2, forGetEx); {
	case !n.Changed(0):
	case !n.Exists(0):
		n.Emptied(0)
	case o.unit != noUnit:
		n.Emit(0, pubsub.GenericEvents, "expire")
	default:
		n.Emit(0, pubsub.GenericEvents, "persist")
	}
}

// noteBits is for changes of a string that may have changed no bit.
func noteBits(n *command.Notifier) {
	if n.Changed(0) && (!n.Keys[0].Was || !kind.SameValue(n.Keys[0].Before, n.Access.Object(n.Keys[0].Key))) {
		n.Emit(0, pubsub.StringEvents, "setbit")
	}
}

// noteBitField emits no setbit event if every write overflowed, although the string may have grown.
func noteBitField(n *command.Notifier) {
	ops, _ := parseBitFieldOps(n.Call)
	writes := 0
	for _, s := range ops {
		if s.opcode != bitGet {
			writes++
		}
	}
	switch {
	case writes > bytes.Count(n.Text(), []byte("$-1\r\n"))+bytes.Count(n.Text(), []byte("_\r\n")):
		noteBits(n)
	case n.Changed(0):
		n.Begin(0) // the key is created even if every write overflows
	}
}

func noteExpire(n *command.Notifier) {
	switch {
	case !replied(n, ":1"):
	case n.Exists(0):
		n.Emit(0, pubsub.GenericEvents, "expire")
	default:
		n.Emptied(0)
	}
}

func noteRename(n *command.Notifier) {
	if replied(n, ":0") || n.Keys[0].Key == n.Keys[1].Key {
		return
	}
	n.Keys[1].Was = false // any old value is deleted first
	n.Begin(1)
	n.Emit(0, pubsub.GenericEvents, "rename_from")
	noteArrival(n, 1, "rename_to")
}

// noteMoved is for MOVE, with the key in both databases.
func noteMoved(n *command.Notifier) {
	n.Begin(1)
	n.Emit(0, pubsub.GenericEvents, "move_from")
	noteArrival(n, 1, "move_to")
}

func noteListMove(n *command.Notifier) {
	from, to, _ := ends(n.Args)
	if !n.Changed(0) {
		return
	}
	n.Emit(1, pubsub.ListEvents, pushNames[to])
	n.Emit(0, pubsub.ListEvents, popNames[from])
	n.Emptied(0)
}

var (
	pushNames = map[kind.Side]string{kind.Left: "lpush", kind.Right: "rpush"}
	popNames  = map[kind.Side]string{kind.Left: "lpop", kind.Right: "rpop"}
)

// notePops is the rule for LMPOP and ZMPOP, which pop from the first non-empty key.
func notePops(class pubsub.EventClass, first, last string, sides [2]string) func(*command.Notifier) {
	return func(n *command.Notifier) {
		name := first
		if q, _ := parseMultiPop(n.Args[1:], sides); q.last {
			name = last
		}
		for i := range n.Keys {
			if n.Changed(i) {
				n.Emit(i, class, name)
				n.Emptied(i)
				return
			}
		}
	}
}

// noteTrim emits ltrim for any existing list, even if nothing was removed.
func noteTrim(n *command.Notifier) {
	if n.Keys[0].Was {
		n.Emit(0, pubsub.ListEvents, "ltrim")
		n.Emptied(0)
	}
}

func noteSetMove(n *command.Notifier) {
	if !n.Changed(0) || n.Keys[0].Key == n.Keys[1].Key {
		return
	}
	n.Emit(0, pubsub.SetEvents, "srem")
	n.Emptied(0)
	if !kind.HasMember(n.Keys[1].Before, n.Args[3]) {
		n.Emit(1, pubsub.SetEvents, "sadd")
	}
}

func noteScores(n *command.Notifier) {
	if !n.Changed(0) {
		return
	}
	name := "zadd"
	if n.Spec().Name == "zincrby" {
		name = "zincr"
	}
	for i := 2; i < len(n.Args) && i < 7; i++ { // the options come first
		if n.Is(i, "incr") {
			name = "zincr"
			break
		}
	}
	n.Emit(0, pubsub.SortedSetEvents, name)
}

func noteCombined(n *command.Notifier) {
	names := [...]string{mergeUnion: "zunionstore", mergeInter: "zinterstore", mergeDiff: "zdiffstore"}
	noteStored(pubsub.SortedSetEvents, names[n.Args[1][0]-'0'])(n)
}

func noteEntry(n *command.Notifier) {
	if !n.Changed(0) {
		return
	}
	n.Emit(0, pubsub.StreamEvents, "xadd")
	if k := n.Keys[0]; kind.StreamLength(n.Access.Object(k.Key)) <= kind.StreamLength(k.Before) {
		n.Emit(0, pubsub.StreamEvents, "xtrim")
	}
}

// noteConsumer is the rule for commands that create a missing consumer. Arguments 2 and 3 are the group and the
// consumer.
func noteConsumer(n *command.Notifier) {
	group, name := n.Args[2], n.Args[3]
	if n.Exists(0) && kind.ConsumerOf(n.Keys[0].Before, group, name) == nil &&
		kind.ConsumerOf(n.Access.Object(n.Keys[0].Key), group, name) != nil {
		n.Emit(0, pubsub.StreamEvents, "xgroup-createconsumer")
	}
}

// noteInternal is the rule for internal commands that store another command's result.
func noteInternal(n *command.Notifier) {
	if n.Changed(0) {
		n.Replaced(0)
		n.Emptied(0)
	}
}

// noteExpired is the rule for the removal of expired keys and fields.
func noteExpired(n *command.Notifier) {
	switch {
	case !n.Changed(0) && !replied(n, ":1"):
	case n.Keys[0].Expired || n.Keys[0].Lapsed:
		n.Begin(0)
	default:
		n.EmitExpiredFields(0)
		n.Emptied(0)
	}
}
