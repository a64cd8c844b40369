// Package membership maintains the member records of the cluster and tracks which nodes are alive. Start with Record in
// record.go and Start in membership.go.
//
// Records are exchanged through memberlist (SWIM, Das et al., 2002, with Lifeguard): all of them by push/pull when two
// nodes first connect, and as broadcasts when one changes. A periodic push/pull compares hashes of all records, and
// nodes that differ send each other theirs. The newest record of a node wins, and records are persisted. TestGrow
// measures the cost with hundreds of nodes.
//
// memberlist also detects failures, but liveness never changes a record: only joining, leaving and removal change the
// ring. memberlist forgets nodes that stay down and does not heal a long partition by itself, so every known member
// that is down is redialed indefinitely, a few at a time.
package membership
