package replication

import (
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/resp/command"
)

// State describes the Redis replicas of the whole cluster. Each has its own stream, but clients expect one. So the
// longest stream represents all, and each replica's offset is shown with its lag behind its own stream.
func (s *Master) State() command.ReplicasState {
	replicas := s.h.Cluster.Tail().Replicas()
	s.mu.Lock()
	defer s.mu.Unlock()
	state := command.ReplicasState{ReplID: s.idleID, Offset: s.offset, First: s.offset + 1, BacklogOf: backlogBytes}
	state.Attached, state.Syncs = len(s.attached), s.syncs
	for i, r := range replicas {
		if i == 0 || r.Offset > state.Offset {
			state.ReplID, state.Offset, state.First = r.ReplID, r.Offset, r.First
		}
	}
	s.offset = max(s.offset, state.Offset)
	for _, r := range replicas {
		shown := command.ReplicaState{Host: r.Host, Port: r.Port, State: "send_bulk", Lag: r.Lag}
		if r.Online {
			shown.State, shown.Offset = command.ReplicaOnline, state.Offset-(r.Offset-r.Acked)
		}
		state.Replicas = append(state.Replicas, shown)
	}
	return state
}

// Barrier returns a function that counts the Redis replicas that have the writes acknowledged before the call.
func (s *Master) Barrier() func() feed.Progress {
	barrier := s.h.Cluster.Tail().Barrier()
	return func() feed.Progress { return s.h.Cluster.Tail().Progress(barrier) }
}
