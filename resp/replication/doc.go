// Package replication moves data between Redis and the cluster with Redis's own formats and replication protocol. It
// has four parts, each with its own file prefix:
//
//	files*.go   FileReader parses RDB files and append-only files into units
//	apply*.go   Applier runs units against the cluster, exactly once
//	follow*.go  Follower makes the cluster a replica of a running Redis
//	master*.go  Master lets a Redis or Valkey be a replica of the cluster
//
// A Unit is an atomic change: a key with its value, a command, or a transaction. A replication stream has the same
// format as an append-only file, so imports and the Follower share the parser and the Applier.
//
// # Applying units
//
// The Applier works in rounds, and keeps the order of each slot. planRound sorts the head of the queue into groups that
// share no slot, and runRound runs them in parallel. The units on several slots form one group, because a transaction
// for each would take several round trips. A unit that does not name all its keys is exclusive: it waits for all
// earlier units and blocks all later ones.
//
// Part of a stream may be read again after a disconnect or on another node. SET and similar commands can safely run
// again, because everything after them does too. A command that depends on the old value, such as INCR or RPUSH,
// commits together with a checkpoint: a key in a hidden database that holds the stream's offset for a slot. Units at or
// before a checkpoint are skipped.
//
// A stream may renew a key whose deadline has passed by the time the renewal is applied. Commands sent through a
// LocalConn therefore see expired keys and fields and can store past deadlines; the stream says when to remove them.
// Clients do not see expired data. The caller pauses background expiry while a stream is applied.
//
// # Following a Redis
//
// The Follower loads a snapshot and then applies every change. The cluster then holds what a Redis replica would, or
// the progress names what is missing.
//
// The target and the progress are cluster-wide settings, and the node with the lease does the work (follow_lease.go).
// If it fails, another resumes: the applied offset is saved every second, and checkpoints cover what was applied after
// it. Expiry is left to the source; see Active.
//
//	Follower        the target, the node that does the work, and the progress
//	supervisor      finds the masters, also after a failover or resharding, and runs a sourceFollower for each
//	prober          queries servers for their role, offset and slots
//	sourceFollower  connects to one master, and applies its snapshot and its stream
//	sourceConn      the replica's side of the handshake
//	spool           buffers received bytes until they are applied, so that the source never waits
//
// The streams of two masters of a Redis Cluster have no common order. A sourceFollower therefore applies only the keys
// of a fixed set of slots, and a master that gains slots is copied again once no slot is moving.
//
// # Serving Redis replicas
//
// A replica can attach to any node. It gets a snapshot and then its own replication stream, in the dialect that it
// understands. The stream is built from the change logs of all nodes (packages engine/changelog and cluster/feed).
//
// Commands cannot simply be forwarded, because the cluster has no total order of writes. Two nodes may change a key
// concurrently and stores merge the results, so a replica that replayed the commands could diverge permanently. Sending
// the value of every changed key is exact, but costs the size of the value and breaks up transactions.
//
// Instead, the node that runs a write logs its effect: commands that take the key from one version to the next. The
// mirror (master_mirror.go) tracks which version of a key the replica holds, and forwards an effect that starts there.
// In a healthy cluster the writes of a key form one chain, so every effect is forwarded. If the chain breaks, or a
// store reports a version that no effect produced, the key is stale: it is read with a quorum and sent whole.
//
// RENAME, MOVE and COPY of a large value log the version that they copied. The replica makes the copy itself if it
// holds that version; otherwise the target is stale.
//
// The deletes of a flush are replaced by FLUSHDB or FLUSHALL and the keys that survive; see master_flush.go.
//
// Records are sent in the order of their hybrid logical times, which respects causality. A record's dependencies were
// logged before it, but perhaps on a node that was polled earlier in the round, so a record is ready only after one
// more complete round. A transaction is one record, and each batch is sent as one MULTI.
//
// Each stream has two goroutines. One polls the logs, also while the snapshot is sent. The other advances the mirror,
// reads stale keys and writes to the replica. If the replica is slow, the oldest records are dropped and their keys
// marked stale, so memory grows with the number of changed keys and not with the number of writes. Once their
// names exceed the replica's output limit, the stream ends.
package replication
