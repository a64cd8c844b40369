// Package feed tells a node which keys change, in its own store and in those of all other nodes, while it wants to know: its clients keep
// what they have read, and are told when that changes.
//
// Every store counts, not only that of the node which has run a command: what a client reads may come from any replica, and a replica
// may get a change late, from repair or a hint. So each store that takes a change reports it, and
// dedup.go drops the duplicates.
//
//	Follow     the node asks each other node that can be reached for its changes (KindChanges). An answer comes when there are some, or after a
//	           while without any; then the next is asked for.
//	note       a store's changes go to its own node at once, and are kept for a while for the nodes that follow.
//	Lost       a node that does not answer, or has dropped what a follower lacks, or whose store was emptied: all that clients keep may be
//	           outdated.
//
// Nothing is noted while nobody follows.
package feed
