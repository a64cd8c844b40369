package data

import (
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp/command"
)

// ScanStep is the number of keys that commands request per scan call.
const ScanStep = 1000

// KEYS pattern. On port it covers the whole cluster. On cluster-port, where clients query every node, it covers this
// node's slots.
func keys(r *command.Request) {
	var names []string
	size := 0
	request := keyspace.ScanRequest{DB: r.StoredDB(), Count: ScanStep, Scope: r.Scope(), Quorum: r.Quorum}
	for {
		result, err := ScanFor(r, request, r.Args[1])
		if err != nil {
			r.FailErr(err)
			return
		}
		for _, name := range result.Keys {
			names, size = mem.Push(names, name), size+len(name)+len("$100\r\n\r\n")
		}
		request.Cursor = result.Next
		if request.Cursor == 0 {
			break
		}
	}
	r.Reply.Buf = slices.Grow(r.Reply.Buf, size)
	command.WriteStrings(r, names)
}

// ScanFor runs one scan call with a pattern. An empty pattern matches all names in Scan, but only the empty name for a
// client.
func ScanFor(r *command.Request, request keyspace.ScanRequest, pattern []byte) (keyspace.ScanResult, error) {
	request.Match = string(pattern)
	if err := glob.Check(request.Match); err != nil {
		return keyspace.ScanResult{}, err
	}
	result, err := r.Handler.Cluster.Scan(r.Ctx, request)
	if pattern != nil && len(pattern) == 0 {
		result.Keys = slices.DeleteFunc(result.Keys, func(name string) bool { return name != "" })
	}
	return result, err
}

// KindOf is the type that a client names, keyspace.NoKind for an unknown name.
func KindOf(name []byte) object.Kind {
	for _, k := range []object.Kind{object.String, object.Hash, object.Set, object.ZSet, object.List, object.Stream} {
		if command.EqualFold(name, k.String()) {
			return k
		}
	}
	return keyspace.NoKind
}

const ErrCursor = "ERR invalid cursor"

// parseCursor parses a cursor as Redis does: an empty one is 0, and a negative one wraps around.
func parseCursor(arg []byte) (cursor uint64, ok bool) {
	if len(arg) == 0 {
		return 0, true
	}
	digits := arg
	if arg[0] == '-' || arg[0] == '+' {
		digits = arg[1:]
	}
	cursor, err := strconv.ParseUint(string(digits), 10, 64)
	if arg[0] == '-' {
		cursor = -cursor
	}
	return cursor, err == nil
}

// lastCursor is the greatest valid cursor. A greater one ends the iteration.
const lastCursor = 1<<63 - 1

// SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]
func scan(r *command.Request) {
	request := keyspace.ScanRequest{DB: r.StoredDB(), Count: 10, Scope: r.Scope(), Quorum: r.Quorum}
	var ok bool
	request.Cursor, ok = parseCursor(r.Args[1])
	if !ok {
		r.Fail(ErrCursor)
		return
	}
	pattern, ok := parseScan(r, &request)
	if !ok {
		return
	}
	var result keyspace.ScanResult
	var err error
	if request.Cursor <= lastCursor {
		result, err = ScanFor(r, request, pattern)
	}
	if err != nil {
		r.FailErr(err)
		return
	}
	r.Reply.Array(2)
	r.Reply.BulkString(strconv.FormatUint(result.Next, 10))
	r.Reply.Array(len(result.Keys))
	for _, name := range result.Keys {
		r.Reply.BulkString(name)
	}
}

// maxScanCount caps the COUNT of SCAN.
const maxScanCount = 100_000

// parseScan parses the options after the cursor. pattern is nil without MATCH. On failure it writes the error reply.
func parseScan(r *command.Request, request *keyspace.ScanRequest) (pattern []byte, ok bool) {
	for i := 2; i < len(r.Args); i += 2 {
		more := i+1 < len(r.Args)
		switch {
		case more && r.Is(i, "count"):
			n, ok := r.Int(i + 1)
			if !ok {
				return nil, false
			}
			if n < 1 {
				r.Fail(command.ErrSyntax)
				return nil, false
			}
			request.Count = int(min(n, maxScanCount))
		case more && r.Is(i, "match"):
			pattern = r.Args[i+1]
		case more && r.Is(i, "type"):
			request.Kind = KindOf(r.Args[i+1])
		default:
			r.Fail(command.ErrSyntax)
			return nil, false
		}
	}
	return pattern, true
}

// RANDOMKEY
func randomKey(r *command.Request) {
	name, ok, err := r.Handler.Cluster.RandomKey(r.Ctx, r.StoredDB(), r.Quorum)
	switch {
	case err != nil:
		r.FailErr(err)
	case !ok:
		r.Reply.Null()
	default:
		r.Reply.BulkString(name)
	}
}
