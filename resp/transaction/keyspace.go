package transaction

import (
	"bytes"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// KEYS, SCAN, DBSIZE, RANDOMKEY and their forms for a slot read committed keys. Within a transaction, their replies are
// corrected for its uncommitted changes.

// readsKeyspace reports whether a command is one of these.
func readsKeyspace(s *command.Spec) bool {
	switch s.FullName() {
	case "keys", "scan", "dbsize", "randomkey", "cluster|countkeysinslot", "cluster|getkeysinslot":
		return true
	}
	return false
}

// keyChanges is a transaction's changes so far to the selected database, in the slots that a command covers.
type keyChanges struct {
	s      *Txn
	db     uint8
	slots  *object.SlotSet // nil: all
	voided bool            // the database was flushed, so no committed key counts
}

// amend writes the corrected reply of a command that queried other nodes. It reports false if the run must end.
func (s *Txn) amend(w *resp.Writer, spec *command.Spec, args [][]byte, reply []byte) bool {
	if isFailure(reply) {
		return s.relayFailure(w, reply)
	}
	switch spec.FullName() {
	case "dbsize":
		w.Int(s.keyChanges(s.ownSlots()).count(reply))
	case "cluster|countkeysinslot":
		w.Int(s.keyChanges(slotOfArg(args[2])).count(reply))
	case "keys":
		writeNames(w, s.keyChanges(s.ownSlots()).list(reply, string(args[1])))
	case "cluster|getkeysinslot":
		names := s.keyChanges(slotOfArg(args[2])).list(reply, "*")
		limit, _ := wire.ParseInt(args[3])
		writeNames(w, names[:min(int64(len(names)), limit)])
	case "scan":
		s.keyChanges(s.ownSlots()).scan(w, args, reply)
	case "randomkey":
		return s.keyChanges(nil).random(w, spec, args, reply)
	default:
		w.Raw(reply)
	}
	return true
}

func isFailure(reply []byte) bool { return len(reply) == 0 || reply[0] == '-' }

// relayFailure writes the reply of a query that has failed. It reports false if the run must end instead.
func (s *Txn) relayFailure(w *resp.Writer, reply []byte) bool {
	if inScript := s.maxReply > 0; inScript && bytes.HasPrefix(reply, []byte("-CLUSTERDOWN")) {
		s.Abort(cluster.ErrClusterDown) // the script could return it after a write, but it means that nothing changed
		return false
	}
	w.Raw(reply)
	return true
}

func (s *Txn) keyChanges(slots *object.SlotSet) keyChanges {
	db := s.StoredDB()
	return keyChanges{s: s, db: db, slots: slots, voided: s.flushed.cover(db) || s.deferredOps.flushes.cover(db)}
}

// ownSlots returns the slots that a keyspace command covers on cluster-port, and nil (all slots) on port.
func (s *Txn) ownSlots() *object.SlotSet {
	if s.session.Persona != frontend.Cluster {
		return keyspace.Scope(s.session.ForwardedRules.Scope).Listed()
	}
	return s.h.Cluster.OwnScope().Listed()
}

func slotOfArg(arg []byte) *object.SlotSet {
	n, _ := wire.ParseInt(arg)
	slots := &object.SlotSet{}
	slots.Add(object.Slot(n))
	return slots
}

// changed yields each key that the transaction has changed, with its visible object: nil for a deleted key.
func (c keyChanges) changed(yield func(object.Key, *object.Object) bool) {
	if c.s.deferredOps.flushes.cover(c.db) {
		return
	}
	for key := range c.s.usedKeys {
		if key.DB == c.db && c.covers(key) && c.s.Access.Changed(key) && !yield(key, c.s.Access.Object(key)) {
			return
		}
	}
}

func (c keyChanges) covers(key object.Key) bool { return c.slots == nil || c.slots.Has(key.Slot()) }

// gone reports whether the transaction has deleted a committed key.
func (c keyChanges) gone(name string) bool {
	key := object.Key{DB: c.db, Name: name}
	return c.voided || (c.s.Access.Changed(key) && c.s.Access.Object(key) == nil)
}

// count corrects a number of committed keys.
func (c keyChanges) count(reply []byte) int64 {
	var n int64
	if !c.voided {
		n, _ = wire.ParseInt(reply[1 : len(reply)-len("\r\n")])
	}
	for key, o := range c.changed {
		if o != nil {
			n++
		}
		if before := c.s.Access.Before(key); !c.voided && before != nil && !before.Tombstone() {
			n--
		}
	}
	return max(0, n)
}

// list corrects a list of all committed keys that match a pattern. It is sorted, so each run of a script sees the same.
func (c keyChanges) list(reply []byte, pattern string) []string {
	names := slices.DeleteFunc(namesOf(reply), c.gone)
	for key, o := range c.changed {
		if o != nil && glob.Match(pattern, key.Name) {
			names = append(names, key.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// scan corrects a page of SCAN. Keys created by the transaction appear on the last page.
func (c keyChanges) scan(w *resp.Writer, args [][]byte, reply []byte) {
	_, reply, _ = command.Header(reply)
	cursor, reply, _ := command.BulkOf(reply)
	pattern, kind := scanFilter(args)
	fits := func(o *object.Object) bool {
		return o != nil && (kind == nil || command.EqualFold(kind, o.Kind().String()))
	}
	names := slices.DeleteFunc(namesOf(reply), func(name string) bool {
		key := object.Key{DB: c.db, Name: name}
		return c.voided || (c.s.Access.Changed(key) && !fits(c.s.Access.Object(key)))
	})
	if c.voided {
		cursor = []byte("0")
	}
	if string(cursor) == "0" {
		for key, o := range c.changed {
			listed := !c.voided && fits(c.s.Access.Visible(c.s.Access.Before(key)))
			if fits(o) && !listed && glob.Match(pattern, key.Name) {
				names = append(names, key.Name)
			}
		}
	}
	slices.Sort(names)
	w.Array(2)
	w.Bulk(cursor)
	writeNames(w, slices.Compact(names))
}

// scanFilter reads MATCH and TYPE of a valid SCAN. kind is nil without TYPE.
func scanFilter(args [][]byte) (pattern string, kind []byte) {
	pattern = "*"
	for i := 2; i+1 < len(args); i += 2 {
		switch {
		case command.EqualFold(args[i], "match"):
			pattern = string(args[i+1])
		case command.EqualFold(args[i], "type"):
			kind = args[i+1]
		}
	}
	return pattern, kind
}

// randomTries is how often RANDOMKEY may draw a key that the transaction has deleted before it lists all keys instead.
const randomTries = 16

// random corrects RANDOMKEY. It reports false when the run has to end instead.
func (c keyChanges) random(w *resp.Writer, spec *command.Spec, args [][]byte, reply []byte) (ok bool) {
	for tries := 0; !c.voided; tries++ {
		name, _, _ := command.BulkOf(reply)
		if name == nil {
			break
		}
		if !c.gone(string(name)) {
			w.Bulk(name)
			return true
		}
		if tries == randomTries {
			args = [][]byte{[]byte("keys"), []byte("*")}
			spec = c.s.h.Table().Find(args)
		}
		reply, ok = c.s.fetch(spec, args, w.Proto)
		switch {
		case !ok:
			return false
		case isFailure(reply):
			return c.s.relayFailure(w, reply)
		case tries == randomTries:
			writeFirst(w, c.list(reply, "*"))
			return true
		}
	}
	writeFirst(w, c.list(nil, "*"))
	return true
}

func writeFirst(w *resp.Writer, names []string) {
	if len(names) == 0 {
		w.Null()
		return
	}
	w.BulkString(names[0])
}

// namesOf returns the strings of an array reply, and nil for any other reply.
func namesOf(reply []byte) (names []string) {
	if len(reply) == 0 || reply[0] != '*' {
		return nil
	}
	n, rest, _ := command.Header(reply)
	for range n {
		var name []byte
		name, rest, _ = command.BulkOf(rest)
		names = append(names, string(name))
	}
	return names
}
