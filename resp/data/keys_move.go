package data

import (
	"math"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// RENAME and COPY are one keyed command within a slot, and a transaction on both keys across slots or databases. They
// carry all siblings, and all types of a key that has several.
//
// Nodes of protocol version 4 send a move as three commands: kindred.export, kindred.import and kindred.forget.
// Restored keys also arrive by kindred.import.

const (
	ErrNoKey      = "ERR no such key"
	ErrSameObject = "ERR source and destination objects are the same"
)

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
	switch {
	case importsRange(args):
		return changes | cluster.Patches
	case len(args) > 3:
		return changes
	}
	return sets
}

func importsRange(args [][]byte) bool { return len(args) == 5 && command.EqualFold(args[3], "at") }

// kindred.import key bytes AT offset → 1, or 0 unless the key is an unfinished string
func importRange(c *command.Call) {
	key, part := c.Key(1), c.Args[2]
	offset, ok := c.Int(4)
	if !ok || !c.Access.MayAllocate(int64(len(part))) {
		return
	}
	switch o := c.Access.Object(key); {
	case !kind.Unfinished(o) || o.Kind() != object.String:
		c.Reply.Int(0)
	case offset < 0 || offset > int64(kind.Length(o)):
		c.Fail("ERR an earlier part of the string is missing")
	default:
		e := c.Access.Edit(key)
		kind.Overwrite(e, int(offset), part)
		kind.SetUnfinished(e, true)
		c.Reply.Int(1)
	}
}

// importOptions are the options of kindred.import. If an object comes in parts, all but the last have PART, and all but
// the first have MORE.
type importOptions struct{ nx, more, part bool }

// parseImport parses the options. On failure it writes the error reply.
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

// kindred.import key object [NX | MORE] [PART] → 1, or 0 if NX fails or MORE finds no unfinished import
func importKey(c *command.Call) {
	if importsRange(c.Args) {
		importRange(c)
		return
	}
	options, ok := parseImport(c)
	if !ok {
		return
	}
	o, err := object.Decode(append([]byte(nil), c.Args[2]...))
	if err != nil || (o.Tombstone() && !options.more) {
		c.Fail(command.ErrSyntax)
		return
	}
	key := c.Key(1)
	if options.nx || options.more {
		unfinished := kind.Unfinished(c.Access.Raw(key)) && !c.Access.Expired(key) // its fields may all have expired
		if !unfinished && (options.more || c.Access.Object(key) != nil) {
			c.Reply.Int(0)
			return
		}
	}
	// List positions are timestamps, so later pushes must get later times than the imported elements. A context too far
	// in the future is no reason to reject the object.
	_ = c.Access.Observe(o.Context)
	e, later := c.Access.Edit(key), func() { c.Access.AdvanceDot(key) }
	if options.more {
		kind.CopyMore(e, o, later)
	} else {
		kind.Copy(e, o, later)
	}
	kind.SetUnfinished(e, options.part)
	c.Reply.Int(1)
}

// kindred.expire key [until]: removes the key if it has expired, now or by an earlier Unix millisecond, and otherwise
// its expired fields. It replies 1 if the key is deleted as a result, 2 if it has more expired fields, and otherwise
// 0. It reads R replicas first, because another node may have a later deadline.
func removeExpired(c *command.Call) {
	key := c.Key(1)
	raw, until := c.Access.Raw(key), c.Access.Now()
	if len(c.Args) > 2 {
		limit, _ := wire.ParseInt(c.Args[2])
		until = min(until, limit)
	}
	switch next := kind.NextFieldDeadline(raw); {
	case c.Access.Expired(key) && raw.Expired(until):
		kind.Clear(c.Access.Edit(key))
	case next != object.NoDeadline && next <= until && !c.Access.Expired(key):
		kind.RemoveExpiredFields(c.Access.Edit(key), until, maxExpiredFields)
	default:
		c.Reply.Int(0)
		return
	}
	raw = c.Access.Raw(key)
	if next := kind.NextFieldDeadline(raw); next != object.NoDeadline && next <= until && !raw.Tombstone() {
		c.Reply.Int(2)
		return
	}
	replyFlag(c, raw.Tombstone())
}

// maxExpiredFields bounds the fields of a key that are removed at once, because they form one message to each replica.
const maxExpiredFields = 4096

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

// transfer is the outcome of an attempt to copy a key.
type transfer uint8

const (
	copied  transfer = iota
	missing          // there is no source
	taken            // the target exists and must not be overwritten
)

// copyTo copies one key of the transaction to another, and deletes the source if moves is set.
func copyTo(c *command.Call, from, to object.Key, nx, moves bool) transfer {
	lookup := c.Lookup
	if moves {
		lookup = c.Access.Object // no keyspace hit or miss
	}
	o := lookup(from)
	switch {
	case o == nil:
		return missing
	case nx && c.Access.Object(to) != nil:
		return taken
	case from == to:
		return copied
	}
	var done bool
	if moves {
		done = c.Access.Rename(from, to)
	} else {
		done = c.Access.Duplicate(from, to)
	}
	if done {
		return copied
	}
	target := c.Access.EditMany(to, int(o.Count(o.Kind())))
	if target == nil {
		return copied // the reply is discarded
	}
	kind.Copy(target, o, func() { c.Access.AdvanceDot(to) })
	c.Access.Copied(from, to, o)
	if moves {
		source := c.Access.Edit(from)
		kind.Clear(source)
		source.Count(0) // a move counts as one change, that of its target
	}
	return copied
}

// beginTransfer copies or moves the request's first key to a key of a database, within the request's transaction.
func beginTransfer(r *command.Request, db uint8, name []byte, nx, moves bool) (result transfer) {
	keys := []object.Key{r.Key(1), {DB: r.Databases.Stored(db), Name: string(name)}}
	transaction.Of(r).Call(r, keys, func(c *command.Call) {
		c.WithEvents(keys, func() { result = copyTo(c, keys[0], keys[1], nx, moves) }, func(n *command.Notifier) {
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

// copyOptions are the options of COPY.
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

// copiesToDatabase reports whether COPY has a DB option, which takes it off the single-slot path.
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
		db, ok = database(r, arg)
		if !ok {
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

// kindred.move key db: 1 if moved, 0 if the source is missing or the target exists, and -1 if the move needs a
// transaction. db is the stored database number. MOVE does not use it, but released programs may.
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
	c.WithEvents([]object.Key{from, to}, func() { moved = c.Access.Rename(from, to) }, func(n *command.Notifier) {
		if moved {
			noteMoved(n)
		}
	})
	return moved
}

// MOVE key db [REPLACE]
func move(r *command.Request) {
	replace := len(r.Args) == 4 && r.Is(3, "replace")
	if len(r.Args) > 3 && !replace {
		r.Fail(command.WrongArity(r.Spec())) // as in Redis, which has no options
		return
	}
	if r.OnlyDatabaseZero() {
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
	if beginTransfer(r, db, r.Args[1], !replace, true) == copied {
		r.Reply.Int(1)
	} else {
		r.Reply.Int(0)
	}
}

// database parses a database number. On failure it writes the error reply.
func database(r *command.Request, arg []byte) (db uint8, ok bool) {
	n, ok := wire.ParseInt(arg)
	switch {
	case !ok:
		r.Fail(command.ErrNotInteger)
	case n < math.MinInt32 || n > math.MaxInt32:
		r.Fail("ERR value is out of range, value must between -2147483648 and 2147483647")
		ok = false
	case r.OnlyDatabaseZero() && n > 0 && n < int64(r.Settings().Databases):
		r.Fail("ERR Copying to another database is not allowed in cluster mode")
		ok = false
	case n < 0 || n >= int64(r.DatabaseCount()):
		r.Fail(command.ErrDatabase)
		ok = false
	}
	return uint8(n), ok
}
