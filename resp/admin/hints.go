package admin

import (
	"fmt"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
)

func hintsSpec() command.Spec {
	return command.Spec{
		Name: "hints", Arity: 1, Flags: command.Admin | command.Stale, Group: "cluster", Since: command.Kindred,
		Complexity: "O(N) where N is the number of seconds in which the oldest hints of each owner were written",
		Summary:    "Returns the hints that this node holds for primaries that were down.",
		MayWait:    hintsCommand,
	}
}

// HINTS → [{owner, keys, bytes, oldest-seconds, replaying, last-error} ...]
//
// There is one map for each node that is owed hints, sorted by id. oldest-seconds is the age of the oldest hint.
// last-error is empty unless the last replay failed, and then includes the time until the retry.
func hintsCommand(r *command.Request) {
	s := r.Handler.Cluster.HintStatus()
	w := r.Reply
	w.Array(len(s.Owners))
	for i := range s.Owners {
		o := &s.Owners[i]
		w.Map(6)
		w.BulkString("owner")
		w.BulkString(o.ID)
		w.BulkString("keys")
		w.Int(o.Keys)
		w.BulkString("bytes")
		w.Int(o.Bytes)
		w.BulkString("oldest-seconds")
		w.Int(int64(o.Oldest / time.Second))
		w.BulkString("replaying")
		w.Bool(o.Replaying)
		w.BulkString("last-error")
		w.BulkString(hintError(o))
	}
}

func hintError(o *cluster.HintOwner) string {
	if o.LastError == "" || o.Retry == 0 {
		return o.LastError
	}
	return fmt.Sprintf("%s; again in %s", o.LastError, o.Retry.Round(time.Second))
}
