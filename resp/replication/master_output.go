package replication

import (
	"bytes"
	"maps"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// batchBytes is about the most that is sent as one transaction, unless one record is larger.
const batchBytes = 4 << 20

// output collects commands for one replica, in its dialect. It is the sink of a mirror.
type output struct {
	dialect   rdb.Dialect
	databases int

	// What the replica has once it has run the commands so far.
	mapping   *metadata.Databases
	libraries map[string][]byte // the code by the name
	selected  int               // -1: no database

	w        resp.Writer
	commands int   // in w, not counting SELECT
	err      error // the first effect that could not be translated
}

func (o *output) full() bool { return len(o.w.Buf) >= batchBytes }

func (o *output) write(args ...[]byte) {
	writeCommand(&o.w, args...)
	o.commands++
}

func writeCommand(w *resp.Writer, args ...[]byte) {
	w.Array(len(args))
	for _, arg := range args {
		w.Bulk(arg)
	}
}

func encodeCommand(args ...[]byte) []byte {
	var w resp.Writer
	writeCommand(&w, args...)
	return w.Buf
}

func number[T int | int64 | uint8](n T) []byte { return strconv.AppendInt(nil, int64(n), 10) }

func (o *output) command(encoded []byte) {
	o.w.Raw(encoded)
	o.commands++
}

func (o *output) change(c *changelog.Change) {
	db := int(o.mapping.Shown(c.Key.DB))
	if db >= o.databases || len(c.Effect) == 0 {
		return
	}
	o.use(db)
	for rest := c.Effect; len(rest) > 0 && o.err == nil; {
		var args [][]byte
		args, rest, o.err = cutStrings(rest)
		if o.err == nil {
			o.translate(args)
		}
	}
}

func (o *output) use(db int) {
	if db != o.selected {
		writeCommand(&o.w, []byte("SELECT"), number(db))
		o.selected = db
	}
}

func (o *output) copy(from, to object.Key, consume bool) (ok bool) {
	fromDB, toDB := int(o.mapping.Shown(from.DB)), int(o.mapping.Shown(to.DB))
	if max(fromDB, toDB) >= o.databases {
		return false
	}
	source, target := []byte(from.Name), []byte(to.Name)
	switch {
	case consume && fromDB == toDB:
		o.use(fromDB)
		o.write([]byte("RENAME"), source, target)
	case consume && from.Name == to.Name:
		o.use(toDB)
		o.write([]byte("DEL"), target) // it may have expired, which a replica does not see
		o.use(fromDB)
		o.write([]byte("MOVE"), source, number(toDB))
	default:
		o.use(fromDB)
		o.write([]byte("COPY"), source, target, []byte("DB"), number(toDB), []byte("REPLACE"))
	}
	return true
}

// translate writes a command of an effect as the replica understands it. One without field TTLs gets the HDEL with
// which the cluster removes an expired field.
func (o *output) translate(args [][]byte) {
	const payload = 3
	switch name := string(args[0]); {
	case (name == "HPEXPIREAT" || name == "HPERSIST") && !o.dialect.HasFieldTTLs():
		return
	case (name == "XCFGSET" || name == "XIDMPRECORD") && !o.dialect.HasProducers():
		return
	case name == "RESTORE" && len(args) > payload:
		args[payload], o.err = o.dialect.Convert(args[payload])
	}
	o.write(args...)
}

// cutStrings reads an array of bulk strings, which is not empty, from the front of b.
func cutStrings(b []byte) (list [][]byte, rest []byte, err error) {
	n, rest, ok := command.Header(b)
	ok = ok && b[0] == '*' && n > 0
	for ; ok && n > 0; n-- {
		var s []byte
		s, rest, ok = command.BulkOf(rest)
		list = append(list, s)
	}
	if !ok {
		return nil, nil, &replyError{b}
	}
	return list, rest, nil
}

// replyError is an unexpected reply, usually an error, where an array of strings was expected.
type replyError struct{ reply []byte }

func (e *replyError) Error() string {
	const shown = 200
	return "unexpected reply " + strconv.Quote(string(bytes.TrimSpace(e.reply[:min(len(e.reply), shown)])))
}

// setMapping writes the SWAPDB commands that bring the replica to a mapping of databases.
func (o *output) setMapping(to *metadata.Databases) {
	for n := 0; to != o.mapping && n < o.databases; n++ {
		db := uint8(n)
		if other := o.mapping.Shown(to.Stored(db)); other != db && int(other) < o.databases {
			o.write([]byte("SWAPDB"), number(db), number(other))
			o.mapping = o.mapping.Swap(db, other)
		}
	}
	o.mapping = to
}

// setLibraries writes the commands that give the replica these libraries. A function may have moved from one library
// to another, and Redis refuses a name twice, so all that have changed are deleted first.
func (o *output) setLibraries(to map[string][]byte) {
	if maps.EqualFunc(o.libraries, to, bytes.Equal) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(o.libraries)) {
		if !bytes.Equal(o.libraries[name], to[name]) {
			o.write([]byte("FUNCTION"), []byte("DELETE"), []byte(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(to)) {
		if !bytes.Equal(o.libraries[name], to[name]) {
			o.write([]byte("FUNCTION"), []byte("LOAD"), []byte("REPLACE"), to[name])
		}
	}
	o.libraries = to
}

// take returns the commands so far, as one transaction if there are several.
func (o *output) take() []byte {
	b := o.w.Buf
	if o.commands > 1 {
		b = slices.Concat(encodeCommand([]byte("MULTI")), b, encodeCommand([]byte("EXEC")))
	}
	o.w.Buf, o.commands = nil, 0
	return b
}
