package command

import (
	"context"
	"time"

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
	// Attached is how many of them are connected to this node.
	Attached int
	Syncs    Syncs
}

// Syncs count how this node has answered SYNC and PSYNC: with a snapshot, with the backlog, and with a snapshot though
// the replica asked for the backlog.
type Syncs struct {
	Full, PartialOK, PartialErr int64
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

// AwaitReplicas prepares a stop. If replicas are connected to this node, it pauses writes for a time, and waits until
// the replicas have all acknowledged writes or the context ends. It returns how many are behind then. resume ends the
// pause early, unless a client had begun one.
func (h *Handler) AwaitReplicas(ctx context.Context, pause time.Duration) (behind int, resume func()) {
	resume = func() {}
	if h.Replicas == nil || h.Replicas.State().Attached == 0 {
		return 0, resume
	}
	if h.Clients.Paused() == frontend.NotPaused {
		resume = h.Clients.Unpause
	}
	h.Clients.Pause(frontend.PauseWrites, pause)
	h.DrainWrites()
	for progress := h.Replicas.Barrier(); ; {
		p := progress()
		if p.Acked == p.Online || ctx.Err() != nil {
			return p.Online - p.Acked, resume
		}
		select {
		case <-p.Changed:
		case <-ctx.Done():
		case <-time.After(WaitRetry): // a replica may have disconnected
		}
	}
}
