package admin

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// backupSpec is BACKUP, which `kindred backup` and `kindred restore` send to nodes. A backup reads a consistent
// snapshot of all nodes: clients are paused everywhere, all nodes wait for their in-flight writes, then each takes a
// snapshot of its store, and clients resume.

func backupSpec() command.Spec {
	sub := func(s command.Spec) command.Spec {
		s.Flags |= command.Admin | command.NoScript | command.NoMulti
		s.Group, s.Since = "cluster", command.Kindred
		return s
	}
	return command.Spec{
		Name: "backup", Arity: -2, Group: "cluster", Since: command.Kindred, Complexity: "Depends on subcommand.",
		Summary: "A container for commands that kindred backup and kindred restore use.",
		Subcommands: append([]command.Spec{
			sub(command.Spec{
				Name: "drain", Arity: 3, Usage: "<milliseconds>", Complexity: "O(1)",
				Summary: "Waits up to a timeout for in-flight writes, and returns whether they have ended.",
				MayWait: backupDrain,
			}),
			sub(command.Spec{
				Name: "hold", Arity: 3, Usage: "<milliseconds>", Complexity: "O(N) where N is the number of slots",
				Summary: "Waits up to a timeout for in-flight writes, then takes a snapshot of this node.",
				MayWait: backupHold,
			}),
			sub(command.Spec{
				Name: "journal", Arity: 3, Usage: "(ON|OFF|<after>)", Complexity: "O(N) with the size of the writes",
				Summary: "Turns the journal of all writes on or off, or reads it.", MayWait: backupJournal,
			}),
			sub(command.Spec{
				Name: "replicated", Arity: 4, Usage: "<since> <from>", Complexity: "O(N) with the size of the writes",
				Summary: "Reads the writes that replicas have accepted, in place of a lost journal.",
				MayWait: backupReplicated,
			}),
			sub(command.Spec{
				Name: "held", Arity: 3, Usage: "<moment>", Complexity: "O(N) where N is the number of slots and hints",
				Summary: "Returns hashes of the contents of a snapshot.", MayWait: backupHeld,
			}),
			sub(command.Spec{
				Name: "page", Arity: 6, Usage: "<moment> <place> (OBJECTS|HINTS) <buckets>",
				Complexity: "O(N) where N is the number of objects returned",
				Summary:    "Returns objects of a snapshot.", MayWait: backupPage,
			}),
			sub(command.Spec{
				Name: "part", Arity: 8, Usage: "<moment> <db> <key> (OBJECTS|HINTS) <from> <end>",
				Complexity: "O(N) where N is the size of the part",
				Summary:    "Returns a part of a large object of a snapshot.", MayWait: backupPart,
			}),
			sub(command.Spec{
				Name: "piece", Arity: 4, Usage: "<moment> <offset>", Complexity: "O(1)",
				Summary: "Returns more of a part that is too long for one reply.", MayWait: backupPiece,
			}),
			sub(command.Spec{
				Name: "keep", Arity: 3, Usage: "<moment>", Complexity: "O(1)",
				Summary: "Keeps a snapshot for another minute.", MayWait: backupKeep,
			}),
			sub(command.Spec{
				Name: "drop", Arity: 3, Usage: "<moment>", Complexity: "O(1)",
				Summary: "Releases a snapshot.", MayWait: backupDrop,
			}),
			command.HelpSpec(command.Kindred, "cluster", 0),
		}, restoreSpecs(sub)...),
	}
}

// quietInterval is how often a node checks for in-flight writes.
const quietInterval = time.Millisecond

// BACKUP DRAIN milliseconds
func backupDrain(r *command.Request) {
	if ms, ok := r.Int(2); ok {
		r.Reply.Bool(awaitQuiet(r, ms))
	}
}

// BACKUP HOLD milliseconds → {moment, quiet, time, databases, behind}
//
// moment is the snapshot's id. databases has one byte per stored database: the number by which clients know it. behind
// is 1 if the snapshot may miss acknowledged serial writes. quiet is 0 then, or if writes were still in flight.
func backupHold(r *command.Request) {
	ms, ok := r.Int(2)
	if !ok {
		return
	}
	quiet := awaitQuiet(r, ms)
	behind := !r.Handler.Cluster.CatchUp()
	at, h := r.Handler.Now(), r.Handler
	m, err := h.Snapshots.Hold(func() *object.SlotSet { return replicated(h) })
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	names := make([]byte, 256)
	for i := range names {
		names[i] = r.Databases.Shown(uint8(i))
	}
	w := r.Reply
	w.Map(5)
	w.BulkString("moment")
	w.Int(int64(m.ID))
	w.BulkString("quiet")
	w.Bool(quiet && !behind)
	w.BulkString("time")
	w.Int(at.UnixMilli())
	w.BulkString("databases")
	w.Bulk(names)
	w.BulkString("behind")
	w.Bool(behind)
}

// BACKUP HELD moment → hashes of the snapshot's contents, in the encoding of package backup
func backupHeld(r *command.Request) {
	m, ok := snapshotArg(r)
	if !ok {
		return
	}
	held, err := m.Held()
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.Reply.Bulk(held)
}

// replicated returns the slots that this node is a primary of.
func replicated(h *command.Handler) *object.SlotSet {
	s := h.Cluster.Status()
	self, out := s.Nodes[s.Self].ID, &object.SlotSet{}
	for slot := range object.Slot(object.Slots) {
		if primaries, _ := h.Cluster.Preference(slot); slices.Contains(primaries, self) {
			out.Add(slot)
		}
	}
	return out
}

// awaitQuiet waits until this node has no write in flight, and reports false on timeout.
func awaitQuiet(r *command.Request, ms int64) bool {
	ctx, cancel := context.WithTimeout(r.Ctx, time.Duration(min(max(ms, 0), 60_000))*time.Millisecond)
	defer cancel()
	ticker := time.NewTicker(quietInterval)
	defer ticker.Stop()
	for !r.Handler.Cluster.Quiet() {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return r.Handler.Cluster.Quiet()
		}
	}
	return true
}

// snapshotArg returns the snapshot that argument 2 names. On failure it writes the error reply.
func snapshotArg(r *command.Request) (m *backup.Snapshot, ok bool) {
	id, ok := r.Int(2)
	if !ok {
		return nil, false
	}
	m, err := r.Handler.Snapshots.Get(uint64(id))
	if err != nil {
		r.Fail("ERR " + err.Error())
	}
	return m, err == nil
}

// hints reads OBJECTS or HINTS.
func hints(r *command.Request, i int) (hints, ok bool) {
	hints = r.Is(i, "hints")
	if !hints && !r.Is(i, "objects") {
		r.FailSubcommand()
		return false, false
	}
	return hints, true
}

// BACKUP PAGE moment place (OBJECTS | HINTS) buckets → [next, records]
//
// buckets has 4 bytes per bucket, in order. next is 0 after the last page.
func backupPage(r *command.Request) {
	from, ok := r.Int(3)
	if !ok {
		return
	}
	hinted, ok := hints(r, 4)
	if !ok {
		return
	}
	m, ok := snapshotArg(r)
	if !ok {
		return
	}
	var buckets []backup.Bucket
	for b := r.Args[5]; len(b) >= 4; b = b[4:] {
		if n := binary.BigEndian.Uint32(b); n < backup.Buckets {
			buckets = append(buckets, backup.Bucket(n))
		}
	}
	page, next, err := m.Page(buckets, backup.Position(from), hinted)
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.Reply.Array(2)
	r.Reply.Int(int64(next))
	r.Reply.Bulk(page)
}

// BACKUP PART moment db key (OBJECTS | HINTS) from end → [size, next, piece]
//
// db is the number that the database is stored under.
func backupPart(r *command.Request) {
	db, ok := r.Int(3)
	if !ok {
		return
	}
	hinted, ok := hints(r, 5)
	if !ok {
		return
	}
	m, ok := snapshotArg(r)
	if !ok {
		return
	}
	key := object.Key{DB: uint8(db), Name: string(r.Args[4])}
	piece, size, next, err := m.Part(key, hinted, object.CellName(r.Args[6]), object.CellName(r.Args[7]))
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.Reply.Array(3)
	r.Reply.Int(int64(size))
	r.Reply.BulkString(string(next))
	r.Reply.Bulk(piece)
}

// BACKUP PIECE moment offset
func backupPiece(r *command.Request) {
	offset, ok := r.Int(3)
	if !ok {
		return
	}
	m, ok := snapshotArg(r)
	if !ok {
		return
	}
	piece, err := m.Piece(int(offset))
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.Reply.Bulk(piece)
}

// BACKUP KEEP moment
func backupKeep(r *command.Request) {
	if _, ok := snapshotArg(r); ok {
		r.OK()
	}
}

// BACKUP DROP moment
func backupDrop(r *command.Request) {
	m, ok := snapshotArg(r)
	if !ok {
		return
	}
	if err := r.Handler.Snapshots.Drop(m.ID); err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.OK()
}
