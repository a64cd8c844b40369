package command

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/resp/frontend"
)

// The replies to a write, and to EXEC, while min-replicas-to-write is not met.
const (
	ErrNoReplicas     = "NOREPLICAS Not enough good replicas to write."
	ErrExecNoReplicas = ExecAbortPrefix + ErrNoReplicas
)

// MinReplicas holds min-replicas-to-write and min-replicas-max-lag.
type MinReplicas struct {
	Count  int
	MaxLag time.Duration
}

// On reports whether replicas are required. As in Redis, either setting turns that off.
func (m MinReplicas) On() bool { return m.Count > 0 && m.MaxLag > 0 }

// GoodReplicas counts the other nodes that are reachable, and the Redis replicas that have acknowledged within maxLag.
func (h *Handler) GoodReplicas(maxLag time.Duration) int {
	tail := h.Cluster.Tail()
	good := tail.Peers()
	for _, r := range tail.Replicas() {
		if r.Online && time.Duration(r.Lag)*time.Second <= maxLag {
			good++
		}
	}
	return good
}

// LacksReplicas reports whether min-replicas-to-write refuses a session's writes. It spares those of the node itself,
// which follow a Redis or import a file.
func (h *Handler) LacksReplicas(s *frontend.Session) bool {
	return h.tooFewReplicas.Load() && s.Account != h.Accounts.inner
}

// Writes reports whether a command, or the one that it wraps, is a write command. A script is not: its calls are.
func (t *Table) Writes(args [][]byte) bool {
	spec := t.Find(args)
	if spec == nil || spec.Inner == nil {
		return spec != nil && spec.Flags&WriteFlag != 0
	}
	_, inner := CutInner(args)
	return len(inner) > 0 && t.Writes(inner)
}

// ReplicaGuard applies min-replicas-to-write. It is safe for concurrent use.
//
// The value at startup may come from the configuration of a Redis whose replicas this cluster replaces, and must not
// stop its writes. So the guard is armed only once a Redis replica has been online, or the value has been changed.
type ReplicaGuard struct {
	h       *Handler
	initial int

	mu    sync.Mutex // guards armed, and orders the checks
	armed bool
}

// replicaCheckInterval is how often the replicas are counted.
const replicaCheckInterval = 100 * time.Millisecond

// NewReplicaGuard returns a guard that is not armed.
func NewReplicaGuard(h *Handler) *ReplicaGuard {
	return &ReplicaGuard{h: h, initial: h.Settings().MinReplicas.Count}
}

// Run checks until the context ends.
func (g *ReplicaGuard) Run(ctx context.Context) {
	for ctx.Err() == nil {
		g.Check()
		Sleep(ctx, replicaCheckInterval)
	}
}

// Check decides whether writes are refused.
func (g *ReplicaGuard) Check() {
	g.mu.Lock()
	defer g.mu.Unlock()
	least := g.h.Settings().MinReplicas
	online := func(r feed.Replica) bool { return r.Online }
	g.armed = g.armed || least.Count != g.initial ||
		(least.On() && slices.ContainsFunc(g.h.Cluster.Tail().Replicas(), online))
	g.h.tooFewReplicas.Store(g.armed && least.On() && g.h.GoodReplicas(least.MaxLag) < least.Count)
}
