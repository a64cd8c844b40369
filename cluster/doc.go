// Package cluster is the interface that the protocol layer calls. It routes a command to the coordinator of its slot,
// runs it there under its quorum, and describes the ring. Node only wires the subpackages together; api.go lists its
// operations. DESIGN.md has the invariants and the reasons.
//
// To follow a command, start at Node.Execute. It takes a batch: the commands from one read of a client connection.
// Package route forwards those that other nodes coordinate, in one frame per node, and passes the others to package
// coordinator. The coordinator reads from R stores, runs the command against its own store, replicates the changes, and
// replies when W stores have them. To follow a transaction over several slots, start at Node.RunTxn.
//
// The subpackages, from the bottom up:
//
//	ring                   slot placement and quorum arithmetic
//	transport, membership  connections between nodes, and gossip
//	dnscache               the last addresses of their names
//	peers                  this node's view of the others
//	outlier                which nodes are too slow to coordinate
//	dedup                  request ids
//	coordinator            quorum reads and writes, key locks, and the replica's side of them
//	route                  choice of the coordinator, hedging and failover
//	transaction            transactions on keys of several slots
//	serial                 serial keys and ordered writes: Paxos, in place of the three above
//	keyspace               SCAN and similar commands, expiry and eviction
//	barrier                how many copies writes have, for WAIT and WAITAOF
//	blocking               clients that wait for keys
//	pubsub                 subscriptions, published messages and keyspace events
//	feed                   cache invalidation, MONITOR and change logs
//	hints, antientropy     hinted handoff and background repair
//	rebalance              ring changes
//	metadata               cluster-wide settings and the database mapping
//	backup                 backups
package cluster
