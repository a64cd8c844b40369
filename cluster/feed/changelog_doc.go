// Package feed lets a node read the change logs of all nodes that it reaches, to feed a Redis replica.
//
// A Cursor polls every node once per round. A node keeps its log on while any cursor has polled it lately, and drops
// what all have read. Each poll also carries the state of the cursor's replica, so every node knows all Redis replicas
// of the cluster.
//
// WAIT uses barriers. A node numbers its barriers and reports the latest in its answers. Once the replica has
// acknowledged everything that was in any log at that time, the cursor reports the number back.
//
// A cursor ends with ErrLost when a node comes or goes, or has dropped records that the cursor had not read.
package feed
