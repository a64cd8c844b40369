// Package replication lets a Redis or Valkey be a replica of the cluster, through any node.
//
// A replica gets a snapshot, and then a replication stream of its own in the dialect that it understands. The stream is
// made from the change logs of all nodes (packages engine/changelog and cluster/feed).
//
// # Why not forward commands
//
// The cluster has no single order of writes. Two nodes may change a key concurrently, and stores merge the results, so
// replaying commands could leave a replica different for ever. Sending the value of every changed key is exact, but
// costs the size of the value and tears transactions apart.
//
// So the node that runs a write logs its effect: commands that take the key from one version to the next. The mirror
// (master_mirror.go) remembers which version of a key the replica holds, and forwards an effect that starts there. In a
// healthy cluster the writes of a key form one chain, and all do. Where the chain breaks, or a store reports a version
// that no effect has made, the key is stale: it is read with a quorum, and sent whole.
//
// RENAME, MOVE and COPY of a large value log the version that they have copied. The replica makes the copy itself if it
// holds that version; otherwise the target is stale.
//
// # Order
//
// Records are sent in the order of their hybrid logical times, which respects causality. What a record builds on was
// logged before it, but perhaps at a node that was polled earlier in the round. So a record is ripe only after one more
// complete round. A transaction is one record, and whatever is sent at once is one MULTI.
//
// # Goroutines
//
// Each stream has two. One polls the logs, also while the snapshot is sent. The other advances the mirror,
// reads stale keys and writes to the replica. If the replica is slow, the oldest records give way to marks of stale
// keys, so memory grows with the keys that change and not with the writes.
package replication
