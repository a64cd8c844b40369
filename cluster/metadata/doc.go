// Package metadata replicates cluster-wide state that is not user data. A Register (register.go) holds shared settings:
// names such as "user/alice", with values of up to MaxValue bytes. A Swapper (swap.go) implements SWAPDB by agreeing on
// the mapping of database numbers.
//
// # Merging settings
//
// Every change has a version: a timestamp from the clock of the node that makes it, and greater than the version that
// it replaces. The last writer wins on all nodes. Deleting a name or a whole prefix leaves a versioned tombstone. A
// node that was down therefore cannot resurrect a deleted name, even one that was unknown to the nodes that deleted its
// prefix. The table does not depend on the order in which changes arrive (register_table.go).
//
// # Replicating settings
//
// A change is written to the local disk and then sent to all connected nodes. Set returns when they have it on disk
// too, or have timed out. Two nodes compare their tables when they connect, and each node compares with a random peer
// every few seconds (register_spread.go). That is also how a new or emptied node receives the settings. Any member
// accepts changes, whichever peers are reachable. A node that has left refuses them, since no member talks to it.
//
// Tombstones are reaped when all nodes of the cluster are connected and have the same table (register_reap.go).
package metadata
