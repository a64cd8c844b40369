package data

import (
	"cmp"
	"math"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// RENAME and COPY are one keyed command within a slot, and a transaction on both keys across slots or databases. They
// take along all siblings, and all types of a key that has several.
//
// Nodes of protocol version 4 send a move as three commands: kindred.export, kindred.import and kindred.forget.
// Restored keys also arrive by kindred.import.

const (
	ErrNoKey      = "ERR no such key"
	ErrSameObject = "ERR source and destination objects are the same"
)

// InternalSpecs are the commands that others are made of.
func InternalSpecs() []command.Spec {
	row := func(s command.Spec) command.Spec {
		s.Name, s.Group, s.Since, s.Category = "kindred."+s.Name, "generic", command.Kindred, command.CatKeyspace|command.CatDangerous // they take encoded objects
		if s.NumKeys == 0 {
			s.FirstKey, s.LastKey, s.Step = 1, cmp.Or(s.LastKey, 1), 1
		}
		return s
	}
	return []command.Spec{
		row(command.MarkSpec(command.Spec{Mode: sets})),
		row(command.Spec{
			Name: "export", Arity: 2, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Complexity: "O(N) with the size of the object",
			Mode: reads, Run: exportKey, Summary: "A step of RENAME, COPY and MOVE: returns a context token and the encoded object of a key.",
		}),
		row(command.Spec{
			Name: "replicate", Arity: 2, Flags: command.ReadOnly, Complexity: "O(N) with the size of the value",
			KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Mode: reads, Run: replicate,
			Summary: "A step of PSYNC: returns the version and the value of a key.",
		}),
		row(command.Spec{
			Name: "exec", Arity: -5, Flags: command.WriteFlag | command.MovableKeys, NumKeys: 1, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate},
			Complexity: "Depends on commands in the transaction", Mode: changes, Run: transaction.ExecInSlot, WaitsOf: command.Misnumbered(1), MayWait: misnumberedKeys(1),
			Summary: "EXEC of a transaction on keys of one slot.",
		}),
		row(command.Spec{
			Name: "glance", Arity: -3, Flags: command.ReadOnly, LastKey: -2, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of keys", Mode: reads, Run: command.Glance,
			Summary: "A step of MGET, EXISTS and TOUCH: runs the command on keys of one slot, and tells whether they have changed.",
		}),
		row(command.Spec{
			Name: "version", Arity: 2, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO}, Complexity: "O(1)",
			Mode: reads, Run: transaction.KeyVersion, Summary: "A step of WATCH: returns what tells whether a key has changed.",
		}),
		row(command.Spec{
			Name: "import", Arity: -3, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) with the size of the object", ModeOf: importMode, Run: importKey,
			Summary: "A step of RENAME, COPY, MOVE and BACKUP WRITE: makes a key an encoded object.",
		}),
		row(command.Spec{
			Name: "forget", Arity: 3, Flags: command.WriteFlag, KeyFlags: []command.KeyFlags{command.KeyRM | command.KeyDelete}, Complexity: "O(N) with the size of the object",
			Mode: sets, Run: forgetKey, Summary: "A step of RENAME and MOVE: removes what a context token covers.",
		}),
		row(command.Spec{
			Name: "move", Arity: 3, Flags: command.WriteFlag, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete}, Complexity: "O(1)",
			Mode: changes, Run: moveHere, Summary: "MOVE at a node that is alone: gives a key to another database.",
		}),
		row(command.Spec{
			Name: "members", Arity: -2, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate}, Complexity: "O(N) with the number of members",
			Mode: repeatable, Run: storeMembers, Summary: "A step of SUNIONSTORE, SINTERSTORE and SDIFFSTORE: makes a key a set.",
		}),
		row(command.Spec{
			Name: "scores", Arity: -2, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Complexity: "O(N) with the number of members",
			Mode: reads, Run: exportScores, Summary: "A step of ZUNION and other commands: returns the members of a sorted set or set, with scores.",
		}),
		row(command.Spec{
			Name: "ranked", Arity: -2, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) with the number of members", Mode: repeatable, Run: storeRanked,
			Summary: "A step of ZUNIONSTORE and other commands: makes a key a sorted set.",
		}),
		row(command.Spec{
			Name: "geofind", Arity: -3, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Complexity: "O(N) with the number of members searched",
			Mode: reads, Run: exportSearch, Summary: "A step of GEOSEARCHSTORE and GEORADIUS: returns what a search finds, with scores.",
		}),
		row(command.Spec{
			Name: "geostore", Arity: -4, Flags: command.WriteFlag | command.DenyOOM, LastKey: 2, KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate, command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of members searched", Mode: changes, Run: storeSearch,
			Summary: "A step of GEORADIUS: stores what a search of a key in the same slot finds.",
		}),
		row(command.Spec{
			Name: "combine", Arity: -5, Flags: command.WriteFlag | command.DenyOOM | command.MovableKeys, NumKeys: 2, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			Complexity: "O(N) with the number of members", ModeOf: combineMode, Run: combineScores, WaitsOf: command.Misnumbered(2), MayWait: misnumberedKeys(2),
			Summary: "A step of ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE: stores a combination of sorted sets of one slot.",
		}),
		row(command.Spec{
			Name: "xlast", Arity: -2, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO}, Complexity: "O(1)", Mode: reads, Run: xLast,
			Summary: "A step of XREAD and XREADGROUP: returns the last ID of a stream.",
		}),
		row(command.Spec{
			Name: "xread", Arity: 4, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Complexity: "O(N) with the number of entries",
			Mode: reads, Run: xReadOne, Summary: "A step of XREAD: returns entries of one stream.",
		}),
		row(command.Spec{
			Name: "xreadgroup", Arity: 7, Flags: command.WriteFlag, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of entries", Mode: changes, Run: xReadGroupOne,
			Summary: "A step of XREADGROUP: delivers entries of one stream to a consumer.",
		}),
		row(command.Spec{
			Name: "end", Arity: 3, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Complexity: "O(1)",
			Mode: reads, Run: endOfList, Summary: "A step of LMOVE: returns the element at an end of a list, and its spot.",
		}),
		row(command.Spec{
			Name: "push", Arity: 4, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert}, Complexity: "O(1)",
			Mode: changes, Run: pushForMove, Summary: "A step of LMOVE: adds an element to a list, and returns its spot.",
		}),
		row(command.Spec{
			Name: "take", Arity: 3, Flags: command.WriteFlag, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete}, Complexity: "O(1)",
			Mode: changes, Run: takeFromList, Summary: "A step of LMOVE: removes the element at a spot of a list.",
		}),
		row(command.Spec{
			Name: "elements", Arity: 2, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Complexity: "O(N) with the number of elements",
			Mode: reads, Run: exportElements, Summary: "A step of SORT: returns the elements of a list, set or sorted set.",
		}),
		row(command.Spec{
			Name: "items", Arity: -2, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) with the number of elements", Mode: repeatable, Run: storeItems, Summary: "A step of SORT: makes a key a list.",
		}),
		row(command.Spec{
			Name: "count", Arity: 3, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert}, Complexity: "O(1)",
			Mode: repeatable, Run: storeSketch, Summary: "A step of PFMERGE: takes a HyperLogLog into one.",
		}),
		row(command.Spec{
			Name: "expire", Arity: 2, Flags: command.WriteFlag, KeyFlags: []command.KeyFlags{command.KeyRM | command.KeyDelete}, Complexity: "O(N) with the size of the object",
			Mode: repeatable, Run: removeExpired, Summary: "Removes a key whose deadline has passed, or fields.",
		}),
	}
}

// kindred.export key → [token, object], or null
func exportKey(c *command.Call) {
	key := c.Key(1)
	o := c.Access.Whole(key)
	if o == nil {
		c.Reply.NullArray()
		return
	}
	c.Reply.Array(2)
	c.Reply.BulkString(kind.Token(key, o))
	c.Reply.Bulk(object.Append(nil, o))
}

func importMode(args [][]byte) cluster.Mode {
	if len(args) > 3 {
		return changes
	}
	return sets
}

// importOptions are those of kindred.import. Of an object that comes in parts the first is given with PART, further ones with MORE, and the last without PART.
type importOptions struct{ nx, more, part bool }

// parseImport reads the options. Without ok the error is the reply.
func parseImport(c *command.Call) (o importOptions, ok bool) {
	for i := 3; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "nx"):
			o.nx = true
		case c.Is(i, "more"):
			o.more = true
		case c.Is(i, "part"):
			o.part = true
		default:
			c.Fail(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// kindred.import key object [NX | MORE] [PART] → 1, or 0 when NX holds it back, or the key is not what MORE goes on with
func importKey(c *command.Call) {
	options, ok := parseImport(c)
	if !ok {
		return
	}
	o, err := object.Decode(append([]byte(nil), c.Args[2]...))
	if err != nil || o.Tombstone() && !options.more {
		c.Fail(command.ErrSyntax)
		return
	}
	key := c.Key(1)
	if options.nx || options.more {
		there := c.Access.Object(key)
		if unfinished := kind.Unfinished(there); options.more && !unfinished || options.nx && there != nil && !unfinished {
			c.Reply.Int(0)
			return
		}
	}
	// The positions of a list's elements are times: what is pushed here from now on is to be beyond them. A context from
	// too far ahead is no reason to refuse the object.
	_ = c.Access.Observe(o.Context)
	e, later := c.Access.Edit(key), func() { c.Access.Later(key) }
	if options.more {
		kind.CopyMore(e, o, later)
	} else {
		kind.Copy(e, o, later)
	}
	kind.SetUnfinished(e, options.part)
	c.Reply.Int(1)
}

// kindred.expire key: removes the key when its deadline has passed, else those of its fields whose deadlines have. 1 when the
// key is gone by that, else 0. It asks R stores first:
// another node may have been given a later deadline.
func removeExpired(c *command.Call) {
	key := c.Key(1)
	raw := c.Access.Raw(key)
	switch next := kind.NextDue(raw); {
	case c.Access.Expired(key):
		kind.Clear(c.Access.Edit(key))
	case next != object.NoDeadline && next <= c.Access.Now():
		kind.RemoveDueFields(c.Access.Edit(key), c.Access.Now(), maxDueFields)
	default:
		c.Reply.Int(0)
		return
	}
	truth(c, c.Access.Raw(key).Tombstone())
}

// maxDueFields bounds how many fields of a key are removed at once, for all of them are one message to each replica.
const maxDueFields = 4096

// kindred.forget key token
func forgetKey(c *command.Call) {
	key := c.Key(1)
	if seen, ok := parseSeen(c, key, c.Args[2]); ok {
		kind.ClearSeen(c.Access.Edit(key), *seen)
		c.Reply.SimpleString("OK")
	}
}

// RENAME key newkey, both in one slot.
func rename(c *command.Call) {
	if copyTo(c, c.Key(1), c.Key(2), false, true) == missing {
		c.Fail(ErrNoKey)
		return
	}
	c.Reply.SimpleString("OK")
}

// RENAMENX key newkey, both in one slot.
func renameNX(c *command.Call) {
	switch copyTo(c, c.Key(1), c.Key(2), true, true) {
	case missing:
		c.Fail(ErrNoKey)
	case taken:
		c.Reply.Int(0)
	default:
		c.Reply.Int(1)
	}
}

// transfer is what became of an attempt to copy a key.
type transfer uint8

const (
	copied  transfer = iota
	missing          // there is no source
	taken            // the target exists and must not be overwritten
)

// copyTo makes a key of the transaction another, and removes the first when it is moved.
func copyTo(c *command.Call, from, to object.Key, nx, moves bool) transfer {
	o := c.Access.Object(from)
	switch {
	case o == nil:
		return missing
	case nx && c.Access.Object(to) != nil:
		return taken
	case from == to:
		return copied
	case moves && c.Access.Rename(from, to), !moves && c.Access.Duplicate(from, to):
		return copied
	}
	kind.Copy(c.Access.Edit(to), o, func() { c.Access.Later(to) })
	c.Access.Copied(from, to, o)
	if moves {
		kind.Clear(c.Access.Edit(from))
	}
	return copied
}

// beginTransfer makes a key of a database what the request's first key is, and removes that when it moves, as part of the request's step.
func beginTransfer(r *command.Request, db uint8, name []byte, nx, moves bool) (result transfer) {
	keys := []object.Key{r.Key(1), {DB: r.Databases.Stored(db), Name: string(name)}}
	transaction.Of(r).Call(r, keys, func(c *command.Call) {
		c.Noting(keys, func() { result = copyTo(c, keys[0], keys[1], nx, moves) }, func(n *command.Notes) {
			switch {
			case result != copied:
			case moves:
				noteMoved(n)
			default:
				noteArrival(n, 1, "copy_to")
			}
		})
	})
	return result
}

// copyOptions are those of COPY.
type copyOptions struct {
	replace   bool
	databases [][]byte // the last counts, and all must exist
}

func parseCopy(args [][]byte) (o copyOptions, ok bool) {
	for i := 3; i < len(args); i++ {
		switch {
		case command.EqualFold(args[i], "replace"):
			o.replace = true
		case command.EqualFold(args[i], "db") && i+1 < len(args):
			i++
			o.databases = append(o.databases, args[i])
		default:
			return o, false
		}
	}
	return o, true
}

// copiesToDatabase reports whether COPY names a database: even the same name has another coordinator's view there.
func copiesToDatabase(args [][]byte) bool {
	o, _ := parseCopy(args)
	return len(o.databases) > 0
}

// COPY source destination [REPLACE], both in one slot.
func copyKey(c *command.Call) {
	o, ok := parseCopy(c.Args)
	from, to := c.Key(1), c.Key(2)
	switch {
	case !ok:
		c.Fail(command.ErrSyntax)
	case from == to:
		c.Fail(ErrSameObject)
	case copyTo(c, from, to, !o.replace, false) == copied:
		c.Reply.Int(1)
	default:
		c.Reply.Int(0)
	}
}

// COPY source destination [DB destination-db] [REPLACE] with keys in two slots, or to a named database.
func copyAcross(r *command.Request) {
	o, parsed := parseCopy(r.Args)
	db, ok := r.Session.DB, true
	for _, arg := range o.databases {
		if db, ok = database(r, arg); !ok {
			return
		}
	}
	if !parsed {
		r.Fail(command.ErrSyntax)
		return
	}
	if db == r.Session.DB && string(r.Args[1]) == string(r.Args[2]) {
		r.Fail(ErrSameObject)
		return
	}
	if beginTransfer(r, db, r.Args[2], !o.replace, false) == copied {
		r.Reply.Int(1)
	} else {
		r.Reply.Int(0)
	}
}

// kindred.move key db: 1, 0 when there is no such key or one in the other database, and -1 where it takes the steps of transfer. The
// database is named as it is stored.
func moveHere(c *command.Call) {
	db, ok := c.Int(2)
	if !ok || db < 0 || db > math.MaxUint8 {
		c.Fail(command.ErrDatabase)
		return
	}
	from := c.Key(1)
	to := object.Key{DB: uint8(db), Name: from.Name}
	switch {
	case c.Access.Object(from) == nil || c.Access.Object(to) != nil:
		c.Reply.Int(0)
	case renameNoted(c, from, to):
		c.Reply.Int(1)
	default:
		c.Reply.Int(-1)
	}
}

// renameNoted is Access.Rename with the events of MOVE.
func renameNoted(c *command.Call, from, to object.Key) (moved bool) {
	c.Noting([]object.Key{from, to}, func() { moved = c.Access.Rename(from, to) }, func(n *command.Notes) {
		if moved {
			noteMoved(n)
		}
	})
	return moved
}

// moveAlone is MOVE of a node that is alone. It reports false where there are others.
func moveAlone(r *command.Request, db uint8) (done bool) {
	if primaries, fallbacks := r.Handler.Cluster.Preference(object.SlotOf(r.Args[1])); len(primaries)+len(fallbacks) != 1 {
		return false
	}
	c := r.Command([]byte("kindred.move"), r.Args[1], strconv.AppendInt(nil, int64(r.Databases.Stored(db)), 10))
	if !r.ExecuteAll([]*cluster.Command{c}) {
		return true
	}
	if string(c.Reply) == ":-1\r\n" {
		return false
	}
	r.Reply.Raw(c.Reply)
	return true
}

// MOVE key db
func move(r *command.Request) {
	if r.OnClusterPort() {
		r.Fail("ERR MOVE is not allowed in cluster mode")
		return
	}
	db, ok := database(r, r.Args[2])
	if !ok {
		return
	}
	if db == r.Session.DB {
		r.Fail(ErrSameObject)
		return
	}
	if r.Step == nil {
		if !moveAlone(r, db) {
			transaction.AtOnce(r)
		}
		return
	}
	if beginTransfer(r, db, r.Args[1], true, true) == copied {
		r.Reply.Int(1)
	} else {
		r.Reply.Int(0)
	}
}

// database reads the number of a database. When it is none the error is the reply.
func database(r *command.Request, arg []byte) (db uint8, ok bool) {
	n, ok := command.ParseInt(arg)
	switch {
	case !ok:
		r.Fail(command.ErrNotInteger)
	case n < math.MinInt32 || n > math.MaxInt32:
		r.Fail("ERR value is out of range, value must between -2147483648 and 2147483647")
		ok = false
	case n < 0 || n >= int64(r.Settings().Databases):
		r.Fail(command.ErrDatabase)
		ok = false
	case n != 0 && r.OnClusterPort():
		r.Fail("ERR Copying to another database is not allowed in cluster mode")
		ok = false
	}
	return uint8(n), ok
}
