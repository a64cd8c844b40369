package command

import (
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Replicas are the Redis and Valkey servers that replicate the cluster. *master.Master implements it.
type Replicas interface {
	// Sync answers PSYNC and SYNC.
	Sync(r *Request)
	// Configure takes what a replica says of itself, in pairs.
	Configure(s *frontend.Session, pairs [][]byte)
	// Acknowledge takes the offset that a replica has applied, and the one in its append-only file, -1 for none.
	Acknowledge(s *frontend.Session, offset, synced int64)
	// Closed takes the end of a connection.
	Closed(s *frontend.Session)
	// Barrier returns a function that tells how many replicas have the writes that were acknowledged before the call.
	Barrier() func() feed.Progress
	// State is for INFO and ROLE.
	State() ReplicasState
}

// ReplicasState is the replication stream, and the replicas at all nodes.
type ReplicasState struct {
	ReplID                   string
	Offset, First, BacklogOf int64 // First is the offset of the first byte that is kept, and BacklogOf how many may be
	Replicas                 []ReplicaState
}

// ReplicaState is a Redis or Valkey that replicates the cluster.
type ReplicaState struct {
	Host   string
	Port   int
	State  string // as in INFO: send_bulk or ReplicaOnline
	Offset int64
	Lag    int64 // seconds since it said so
}

// ReplicaOnline is the state of a replica that has its snapshot.
const ReplicaOnline = "online"

// Libraries is the code of each library of functions, by its name. The code must not be changed.
func (h *Handler) Libraries() (codes map[string][]byte) {
	for _, setting := range h.scripts.shared.List(functionPrefix) {
		if codes == nil {
			codes = map[string][]byte{}
		}
		codes[setting.Name[len(functionPrefix):]] = setting.Value
	}
	return codes
}
