// Package following says which Redis the cluster follows, and how far that is: what the nodes keep in common, and commands show. Package follow does the work.
package following

import (
	"net"
	"strconv"
)

// Prefix is how the names of the settings begin that nodes share about it. One of them has the password of the Redis, so no copy of the settings has them.
const Prefix = "follow/"

// Target is a Redis to follow. It is kept by all nodes, with its password: each may have to connect.
type Target struct {
	// ID names this following.
	ID string
	// Attempt counts how often the same following was started again, perhaps with another address or password.
	Attempt int `json:",omitempty"`

	Host string
	Port int
	// User and Password are empty where none is asked for.
	User, Password string
	TLS            bool
	// CA, Cert and Key are in PEM. Without a CA that of the system holds. Insecure trusts any.
	CA, Cert, Key string
	Insecure      bool
	// Replace says that the cluster may have keys, and loses those that the Redis does not have.
	Replace bool
	// Redirect says that the address may take the place of another that is being followed, as REPLICAOF does.
	Redirect bool `json:",omitempty"`
	// NodeTLS has each node connect with its own certificate and authorities, as tls-replication does.
	NodeTLS bool `json:",omitempty"`
	// Force begins although the Redis has keys of unsupported types.
	Force bool `json:",omitempty"`
	// Replica says that the address was that of a replica. Otherwise a master that is demoted is left.
	Replica bool `json:",omitempty"`
}

// Address is where the Redis is.
func (t *Target) Address() string { return net.JoinHostPort(t.Host, strconv.Itoa(t.Port)) }

// The phases of a follower.
const (
	Connecting = "connecting"
	Checking   = "checking" // looks for keys of unsupported types
	Snapshot   = "snapshot"
	Stream     = "stream"
	Resharding = "resharding" // as Stream, while slots move between the masters of a Redis Cluster
	Failed     = "failed"     // an error cannot pass: nothing is tried until the following is started again
)

// Progress is how far the following of a master is. All nodes know it.
type Progress struct {
	// Address is the master's, Slots are those that it has in a Redis Cluster, as first and last; nil for a Redis that is alone.
	Address string
	Slots   [][2]int `json:",omitempty"`
	// Peers are the addresses of servers that may take the master's place.
	Peers []string `json:",omitempty"`
	// Attempt is that of the Target which this is about.
	Attempt int `json:",omitempty"`
	// Node does it, and Beat the Unix millisecond at which it last said so.
	Node string
	Beat int64

	Phase string
	// ReplID is the master's name of its stream, Marks ours. Offset is up to where all has taken effect.
	ReplID, Marks string
	Offset        int64
	// History is ReplID, also while a snapshot is incomplete.
	History string `json:",omitempty"`
	// Overwrites says that the cluster may have keys of an earlier snapshot, so that the next must remove some.
	Overwrites bool `json:",omitempty"`
	// InDoubt says that a command is under way which must not run twice. Nobody can resume the stream then.
	InDoubt bool `json:",omitempty"`
	// Moving says that slots are moving between the masters of a Redis Cluster.
	Moving bool `json:",omitempty"`
	// Safe is up to where that is on disk, in database Database: there another node goes on.
	Safe     int64
	Database int
	// Received is how far the stream has arrived here, LastIO when something did, in Unix milliseconds.
	Received, LastIO int64
	// Lag is how old the newest change is that has not taken effect, in milliseconds.
	Lag int64
	// Read and Size are bytes of the snapshot; Size is 0 when the master does not say it. Units are the keys and commands that were applied.
	Read, Size, Units int64
	// Error is why it does not go on, and Refused how much was refused, with some of the reasons.
	Error   string
	Refused int64
	Reasons []string `json:",omitempty"`
}

// ShownPhase is the phase that users are told.
func (p *Progress) ShownPhase() string {
	if p.Moving && p.Phase == Stream {
		return Resharding
	}
	return p.Phase
}
