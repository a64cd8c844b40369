package peers

import (
	"log/slog"
	"sync"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
)

// ConfigWarner logs, once each, the problems with this node's configuration that other nodes' records reveal, and that
// an operator would otherwise discover late.
type ConfigWarner struct {
	Self     ring.NodeID
	HasSeeds bool
	Logger   *slog.Logger

	mu     sync.Mutex      // guards logged
	logged map[string]bool // the warnings already logged
}

// first marks a warning as logged and reports whether it is new. mu must be held.
func (o *ConfigWarner) first(what string) bool {
	if o.logged[what] {
		return false
	}
	if o.logged == nil {
		o.logged = map[string]bool{}
	}
	o.logged[what] = true
	return true
}

// Check compares this node's record with the others.
func (o *ConfigWarner) Check(records []membership.Record, mismatch error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var own *membership.Record
	for i := range records {
		if records[i].ID == o.Self {
			own = &records[i]
		}
	}
	if own == nil || own.State == ring.Removed {
		return
	}
	if mismatch != nil && o.first("ring") {
		o.Logger.Error("this node refuses commands and counts as down. Restart it with its previous replicas and "+
			"vnodes, or all other nodes with the new ones", "reason", mismatch)
	}
	for i := range records {
		r := &records[i]
		if r.ID == o.Self || r.State == ring.Removed || r.Gone() {
			continue
		}
		if r.PeerAddress() == own.PeerAddress() && o.first(string(r.ID)) {
			o.warnPredecessor(own, r)
		}
		if own.InMemory && !o.HasSeeds && o.first("join") {
			o.Logger.Warn("this in-memory node has no join, so after a restart it would found a separate cluster. " +
				"Add other members to its join before it restarts")
		}
		if mixed := (own.InMemory && r.OnDisk()) || (own.OnDisk() && r.InMemory); mixed && o.first("dir") {
			o.Logger.Warn("the cluster has nodes in memory and nodes on disk. A key that an in-memory node evicts is "+
				"deleted on disk too: give all nodes a dir, or set maxmemory-policy noeviction",
				"in_memory", own.InMemory, "other", r.ID)
		}
		if r.Databases != own.Databases && r.Databases != 0 && own.Databases != 0 && o.first("databases") {
			o.Logger.Warn("another node has another number of databases, so its clients cannot select the same ones. "+
				"The directive databases should be equal on all nodes",
				"databases", own.Databases, "other", r.ID, "other_databases", r.Databases)
		}
	}
}

// warnPredecessor warns of another node that is registered at this node's address. A node that lost its directory and
// restarted with the same configuration has joined under a new id, and its old id counts as down until an operator
// removes or replaces it.
func (o *ConfigWarner) warnPredecessor(own, other *membership.Record) {
	remedy := "RING REMOVE " + string(other.ID)
	if own.State == ring.Joining && own.Change == 0 { // on standby
		remedy = "RING REPLACE " + string(other.ID) + " " + string(own.ID)
	}
	o.Logger.Warn("another node has this node's address. If this node lost its directory, the old id is gone for good",
		"node", own.ID, "other", other.ID, "remedy", remedy)
}
