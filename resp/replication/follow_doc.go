// Package replication has the cluster follow a running Redis as its replica would: it takes a snapshot and then every
// change. Afterwards the cluster holds what a replica holds, or the progress names what is missing.
//
// The cluster follows, not a node. The target and the progress are settings that all nodes share, and one node does the
// work. When it is gone another resumes: the applied offset is saved every second, and marks beside the keys tell what
// was applied behind it (package apply). Expiry is left to the Redis: see Active and package apply.
//
//	Service     what is followed, which node does it, and how far it is
//	supervisor  finds the masters, also after a failover or resharding, and runs a follower for each
//	survey      asks servers for their role, offset and slots
//	follower    one master: connects, and applies its snapshot and its stream
//	wire        the handshake of a replica
//	spool       what was received and is not applied: the Redis is not kept waiting
//
// The streams of two masters of a Redis Cluster have no common order. So a follower applies only the keys of a fixed
// set of slots, and a master that gains slots is copied anew once no slot is moving.
package replication
