package admin

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/data"
)

// A cursor of CLUSTERSCAN is FINGERPRINT-{TAG}-POSITION. The hash tag maps to the slot in which the scan continues, so
// that clients route the command as if the cursor were a key. POSITION is a cursor of SCAN, or 0 for the start of the
// slot. It is valid on every node, so the fingerprint, by which Valkey detects another server's cursor, is always 0.

func clusterScanSpec() command.Spec {
	return command.Spec{
		Name: "clusterscan", Arity: -2, Flags: command.ReadOnly, Category: command.CatKeyspace,
		FirstKey: 1, LastKey: 1, KeyStep: 1, KeyFlags: []command.KeyFlags{command.KeyNotKey},
		Tips:  []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
		Usage: "<cursor> [MATCH <pattern>] [COUNT <count>] [TYPE <type>] [SLOT <slot>]",
		Group: "cluster", Since: "9.1.0", Complexity: "O(N) where N is the number of elements returned.",
		Summary: "Iterates over the keys of all nodes, or of one slot.", MayWait: onCluster(clusterScan),
	}
}

// maxScanCount caps COUNT, as for SCAN.
const maxScanCount = 100_000

// scanOptions are the options of CLUSTERSCAN.
type scanOptions struct {
	keyspace.ScanRequest
	pattern []byte // nil without MATCH
}

// CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot] → [cursor, [key ...]]
func clusterScan(r *command.Request) {
	o := scanOptions{ScanRequest: keyspace.ScanRequest{DB: r.StoredDB(), Count: 10, Quorum: r.Quorum}}
	if failure := o.parse(r.Args[2:]); failure != "" {
		r.Fail(failure)
		return
	}
	begins := string(r.Args[1]) == "0"
	slot, position, ok := parseScanCursor(r.Args[1])
	switch {
	case !begins && !ok:
		r.Fail("ERR Invalid cursor")
		return
	case !begins && o.Scope == keyspace.OneSlot && slot != o.Slot:
		r.Fail("ERR Cursor slot mismatch with SLOT argument")
		return
	}
	only, restricted := slotOfPattern(o.pattern)
	if restricted && ((o.Scope == keyspace.OneSlot && only != o.Slot) || (!begins && only < slot)) {
		writeScan(r, "0", nil)
		return
	}
	if restricted {
		o.Scope, o.Slot = keyspace.OneSlot, only
	}
	if begins || (restricted && slot < only) {
		writeScan(r, scanCursor(o.Slot, 0), nil)
		return
	}
	o.Cursor = position
	if position == 0 || position >= 1<<53 || keyspace.SlotOfCursor(position) != slot {
		o.Cursor = keyspace.CursorOfSlot(slot)
	}
	switch result, err := data.ScanFor(r, o.ScanRequest, o.pattern); {
	case err != nil:
		r.FailErr(err)
	case result.Next == 0:
		writeScan(r, "0", result.Keys)
	default:
		writeScan(r, scanCursor(keyspace.SlotOfCursor(result.Next), result.Next), result.Keys)
	}
}

func writeScan(r *command.Request, cursor string, keys []string) {
	r.Reply.Array(2)
	r.Reply.BulkString(cursor)
	command.WriteStrings(r, keys)
}

// parse returns the error reply, empty for none.
func (o *scanOptions) parse(args [][]byte) (failure string) {
	for pair := range slices.Chunk(args, 2) {
		if command.EqualFold(pair[0], "novalues") {
			return "ERR NOVALUES option can only be used in HSCAN"
		}
		if len(pair) < 2 {
			return command.ErrSyntax
		}
		if failure := o.set(pair[0], pair[1]); failure != "" {
			return failure
		}
	}
	return ""
}

func (o *scanOptions) set(option, value []byte) (failure string) {
	switch {
	case command.EqualFold(option, "match"):
		o.pattern = value
	case command.EqualFold(option, "count"):
		n, ok := wire.ParseInt(value)
		if !ok {
			return command.ErrNotInteger
		}
		if n < 1 {
			return command.ErrSyntax
		}
		o.Count = int(min(n, maxScanCount))
	case command.EqualFold(option, "type"):
		o.Kind = data.KindOf(value)
		if o.Kind == keyspace.NoKind {
			return "ERR unknown type name '" + command.Quoted(value) + "'"
		}
	case command.EqualFold(option, "slot"):
		if o.Scope == keyspace.OneSlot {
			return "ERR SLOT option can only be specified once"
		}
		slot, ok := parseSlot(value)
		if !ok {
			return "ERR " + invalidSlot
		}
		o.Scope, o.Slot = keyspace.OneSlot, slot
	default:
		return command.ErrSyntax
	}
	return ""
}

// slotOfPattern is the slot of all keys that match a pattern, if it has a literal hash tag or is literal as a whole.
func slotOfPattern(pattern []byte) (slot object.Slot, ok bool) {
	wildcard := bytes.IndexAny(pattern, `*?[\`)
	if wildcard < 0 {
		return object.SlotOf(pattern), pattern != nil
	}
	_, afterBrace, _ := bytes.Cut(pattern[:wildcard], []byte("{"))
	return object.SlotOf(pattern[:wildcard]), bytes.IndexByte(afterBrace, '}') > 0
}

func parseScanCursor(cursor []byte) (slot object.Slot, position uint64, ok bool) {
	parts := bytes.SplitN(cursor, []byte("-"), 3)
	if len(parts) < 3 {
		return 0, 0, false
	}
	position, err := strconv.ParseUint(string(parts[2]), 10, 64)
	return object.SlotOf(parts[1]), position, err == nil
}

func scanCursor(slot object.Slot, position uint64) string {
	return fmt.Sprintf("0-{%s}-%d", slotTags()[slot], position)
}

// slotTags has a shortest hash tag of digits and letters for each slot.
var slotTags = sync.OnceValue(func() *[object.Slots]string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	tags := new([object.Slots]string)
	var tag []byte
	for n, missing := 1, object.Slots; missing > 0; n++ {
		tag = tag[:0]
		for rest := n; rest > 0; rest = (rest - 1) / len(digits) {
			tag = slices.Insert(tag, 0, digits[(rest-1)%len(digits)])
		}
		if slot := object.SlotOf(tag); tags[slot] == "" {
			tags[slot] = string(tag)
			missing--
		}
	}
	return tags
})
