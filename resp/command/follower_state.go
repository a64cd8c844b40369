package command

import (
	"net"
	"strconv"
)

// This file defines the target and the progress of a cluster that follows a Redis, as nodes share them and
// commands show them. Package replication does the work.

// FollowPrefix begins the names of the cluster-wide settings for following. One of them holds the source's password, so
// copies of the settings omit them.
const FollowPrefix = "follow/"

// FollowTarget is a Redis to follow. Every node stores it, including the password, because any node may have to
// connect.
type FollowTarget struct {
	// ID identifies this follow session.
	ID string
	// Attempt counts restarts of the same session, possibly with another address or password.
	Attempt int `json:",omitempty"`

	Host string
	Port int
	// User and Password are empty if the source needs no authentication.
	User, Password string
	TLS            bool
	// CA, Cert and Key are PEM. Without a CA the system's roots are used. Insecure skips verification.
	CA, Cert, Key string
	Insecure      bool
	// Replace allows a cluster that has keys. It loses those that the source does not have.
	Replace bool
	// Redirect allows the address to replace one that is being followed, as REPLICAOF does.
	Redirect bool `json:",omitempty"`
	// Superseded is set if a failover has replaced the server at the address, so this attempt stays with its successor.
	Superseded bool `json:",omitempty"`
	// NodeTLS makes each node connect with its own certificate and CAs, as tls-replication does.
	NodeTLS bool `json:",omitempty"`
	// Force starts even if the source has keys of unsupported types.
	Force bool `json:",omitempty"`
	// AsMaster makes INFO and ROLE call the nodes masters, for clients that write to nothing else.
	AsMaster bool `json:",omitempty"`
	// Replica is set if the address was a replica's. Otherwise the follower leaves a master that is demoted.
	Replica bool `json:",omitempty"`
}

// Address returns the source's host:port.
func (t *FollowTarget) Address() string { return net.JoinHostPort(t.Host, strconv.Itoa(t.Port)) }

// The phases of a follower.
const (
	FollowConnecting = "connecting"
	FollowChecking   = "checking" // looks for keys of unsupported types
	FollowSnapshot   = "snapshot"
	FollowStream     = "stream"
	FollowResharding = "resharding" // as FollowStream, while slots move between the masters of a Redis Cluster
	FollowFailed     = "failed"     // permanent error: no retry until following is started again
)

// FollowProgress is the state of replication from one master. It is shared with all nodes.
type FollowProgress struct {
	// Address is the master's. Slots are its inclusive slot ranges in a Redis Cluster, nil for a standalone Redis.
	Address string
	Slots   [][2]int `json:",omitempty"`
	// MasterID is the master's node ID in a Redis Cluster, by which that cluster is recognized. Older nodes omit it.
	MasterID string `json:",omitempty"`
	// Peers are the addresses of servers that may replace the master.
	Peers []string `json:",omitempty"`
	// Target and Attempt are the ID and the Attempt of the FollowTarget that this progress belongs to. Older nodes
	// leave Target empty.
	Target  string `json:",omitempty"`
	Attempt int    `json:",omitempty"`
	// Node does the work. Beat is its last heartbeat, in Unix milliseconds.
	Node string
	Beat int64

	Phase string
	// ReplID is the master's replication ID, and Marks the stream's name in checkpoints. Everything up to Offset is
	// applied.
	ReplID, Marks string
	Offset        int64
	// History is ReplID, also while a snapshot is incomplete.
	History string `json:",omitempty"`
	// Overwrites is set if keys of an earlier snapshot may exist, so that the next one must remove stale keys.
	Overwrites bool `json:",omitempty"`
	// InDoubt is set while a command runs that must not run twice. The stream cannot be resumed meanwhile.
	InDoubt bool `json:",omitempty"`
	// Moving says that slots are moving between the masters of a Redis Cluster.
	Moving bool `json:",omitempty"`
	// Safe is the offset up to which changes are on disk, and Database the one selected there. Another node resumes
	// from this point.
	Safe     int64
	Database int
	// Received is the offset received so far, and LastIO the time of the last read, in Unix milliseconds.
	Received, LastIO int64
	// Lag is the age of the oldest change that was received but not applied, in milliseconds.
	Lag int64
	// Read and Size are bytes of the snapshot; Size is 0 if unknown. Units counts the keys and commands applied.
	Read, Size, Units int64
	// Error is why replication is stalled. Refused counts what was skipped, and Reasons has some of the reasons.
	Error   string
	Refused int64
	Reasons []string `json:",omitempty"`
}

// ShownPhase returns the phase to display.
func (p *FollowProgress) ShownPhase() string {
	if p.Moving && p.Phase == FollowStream {
		return FollowResharding
	}
	return p.Phase
}
