// Package metadata keeps settings that all nodes of a cluster share: names such as "user/alice", with values of up to some megabytes.
//
// # Rules
//
// Every change has a version, a time by the clock of the node that makes it, and more than that of what it replaces. Of two changes of a name
// the later wins, at all nodes. A name that is deleted leaves a mark with a version, and so does a prefix all of whose names are: a node that was
// away cannot bring back what was deleted meanwhile, nor a name that the nodes which cleared the prefix had not heard of. The table is what
// the changes make of each other, in whatever order they come (table.go).
//
// # Spreading
//
// A change is on disk at its node, and then sent to all nodes that are connected. Set returns when these have it on disk too, or after a while.
// Two nodes that are connected anew compare what they have, and so does each node with another every few seconds (spread.go). A node that
// lost its store, or joins, learns everything so. Any node takes changes, whichever others are there.
//
// Marks of what was deleted go when all nodes of the cluster are connected and have the same table (forget.go).
package metadata
