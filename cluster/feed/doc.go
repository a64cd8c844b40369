// Package feed streams activity from all nodes to the node that wants it. It has three independent feeds, each of which
// polls the other nodes and records nothing while no node is polling:
//
// [KeyFeed] (keys*.go) reports changed keys, for client-side caching.
//
// [Monitor] (monitor*.go) reports executed commands, for MONITOR.
//
// [ChangeLog] (changelog*.go) reads the effects of committed writes, for Redis replicas.
//
// The first two long-poll, and share their bookkeeping in pollset.go. A node that polls another is its follower.
package feed
