package admin

import (
	"fmt"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/resp/command"
)

// RING WHERE key → {key, slot, equal, replicas: [{node, role, error, kind, deadline, cells, versions, bytes, digest,
// dots, context} …], serial, leader}
//
// serial is true for a serial key. leader is the node that orders its slot, or empty without a majority.
//
// equal is true if all primaries replied and hold the same. role is primary, pending (during a ring change) or
// fallback; primaries come first. error is empty if the node replied, and otherwise the fields after it are null. kind
// is none if the key is missing, deleted or expired there. deadline is in Unix milliseconds, or 0. digest is a hash of
// the context, or zeros if the node knows nothing of the key. dots lists up to 100 live versions, newest first, and
// context everything seen, each as store-epoch-time in hexadecimal; times are Unix milliseconds times 65536.
//
// Each node is queried once, so replicas can differ because of an in-flight write, or a tombstone that only some have
// reaped. Nothing is repaired.
func ringWhere(r *command.Request) {
	key := r.Key(2)
	replicas := r.Handler.Cluster.Where(r.Ctx, key)
	w := r.Reply
	w.Map(6)
	w.BulkString("key")
	w.Bulk(r.Args[2])
	w.BulkString("slot")
	w.Int(int64(key.Slot()))
	w.BulkString("equal")
	w.Bool(EqualPrimaries(replicas))
	w.BulkString("replicas")
	w.Array(len(replicas))
	for i := range replicas {
		writeReplica(r, &replicas[i])
	}
	w.BulkString("serial")
	w.Bool(r.Handler.Cluster.IsSerial(r.Quorum, r.Args[2:3]))
	w.BulkString("leader")
	w.BulkString(r.Handler.Cluster.SerialLeader(key.Slot()))
}

// EqualPrimaries reports whether all primaries answered, and hold the same.
func EqualPrimaries(replicas []keyspace.Replica) bool {
	var first *keyspace.Replica
	for i := range replicas {
		switch p := &replicas[i]; {
		case p.Role != keyspace.Primary:
		case p.Err != nil:
			return false
		case first == nil:
			first = p
		case !p.Summary.Context.Equal(first.Summary.Context):
			return false
		}
	}
	return first != nil
}

func writeReplica(r *command.Request, replica *keyspace.Replica) {
	w, h := r.Reply, &replica.Summary
	w.Map(11)
	w.BulkString("node")
	w.BulkString(replica.Node)
	w.BulkString("role")
	w.BulkString(string(replica.Role))
	w.BulkString("error")
	if replica.Err != nil {
		w.BulkString(replica.Err.Error())
		for _, name := range [...]string{
			"kind", "deadline", "cells", "versions", "bytes", "digest", "dots", "context",
		} {
			w.BulkString(name)
			w.Null()
		}
		return
	}
	w.BulkString("")
	w.BulkString("kind")
	w.BulkString(h.Kind.String())
	for _, f := range [...]struct {
		name  string
		value int64
	}{
		{"deadline", h.Deadline}, {"cells", int64(h.Cells)}, {"versions", int64(h.Versions)}, {"bytes", int64(h.Bytes)},
	} {
		w.BulkString(f.name)
		w.Int(f.value)
	}
	w.BulkString("digest")
	w.BulkString(fmt.Sprintf("%016x", uint64(h.Context.Digest())))
	w.BulkString("dots")
	w.Array(len(h.Dots))
	for _, d := range h.Dots {
		writeDot(r, d)
	}
	w.BulkString("context")
	w.Array(len(h.Context))
	for _, e := range h.Context {
		writeDot(r, causal.Dot(e))
	}
}

func writeDot(r *command.Request, d causal.Dot) {
	r.Reply.BulkString(fmt.Sprintf("%016x-%016x-%016x", uint64(d.Node), uint64(d.Birth), uint64(d.Time)))
}
