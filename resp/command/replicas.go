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
	// Configure handles the option and value pairs of REPLCONF.
	Configure(s *frontend.Session, pairs [][]byte)
	// Acknowledge records the offset that a replica has applied, and that of its append-only file, or -1.
	Acknowledge(s *frontend.Session, offset, synced int64)
	// Closed is called when a connection closes.
	Closed(s *frontend.Session)
	// Barrier returns a function that reports how many replicas have all writes acknowledged before the call.
	Barrier() func() feed.Progress
	// State is for INFO and ROLE.
	State() ReplicasState
}

// ReplicasState is the replication stream, and the replicas at all nodes.
type ReplicasState struct {
	ReplID                   string
	Offset, First, BacklogOf int64 // First is the offset of the oldest retained byte, BacklogOf the backlog's capacity
	Replicas                 []ReplicaState
	// Attached is how many of them are connected to this node.
	Attached int
	Syncs    Syncs
}

// Syncs counts this node's responses to SYNC and PSYNC: full, partial, and full although a partial one was requested.
type Syncs struct {
	Full, PartialOK, PartialErr int64
}

// ReplicaState is a Redis or Valkey that replicates the cluster.
type ReplicaState struct {
	Host   string
	Port   int
	State  string // as in INFO: send_bulk or ReplicaOnline
	Offset int64
	Lag    int64 // seconds since its last acknowledgement
}

// ReplicaOnline is the state of a replica that has its snapshot.
const ReplicaOnline = "online"

// AwaitReplicas prepares for shutdown. If replicas are connected to this node, it pauses writes and waits until they
// have all acknowledged writes or ctx ends. It returns how many still lag. resume ends the pause.
func (h *Handler) AwaitReplicas(ctx context.Context) (lagging int, resume func()) {
	if h.Replicas == nil || h.Replicas.State().Attached == 0 {
		return 0, func() {}
	}
	resume = h.Clients.HoldWrites()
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
