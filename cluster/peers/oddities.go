package peers

import (
	"log/slog"
	"sync"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
)

// Oddities tells the log, once of each, what the records of others show to be wrong with this node: its operator would else find out late.
type Oddities struct {
	Self   ring.NodeID
	Logger *slog.Logger

	mu   sync.Mutex      // guards told
	told map[string]bool // what the log has
}

// first reports whether something has not been told yet. mu is held.
func (o *Oddities) first(what string) bool {
	if o.told[what] {
		return false
	}
	if o.told == nil {
		o.told = map[string]bool{}
	}
	o.told[what] = true
	return true
}

// Look looks for oddities in the records of all nodes.
func (o *Oddities) Look(records []membership.Record) {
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
	for i := range records {
		r := &records[i]
		if r.ID == o.Self || r.State == ring.Removed || r.Gone() {
			continue
		}
		if r.PeerAddress() == own.PeerAddress() && o.first(string(r.ID)) {
			o.tellPredecessor(own, r)
		}
		if r.Databases != own.Databases && r.Databases != 0 && own.Databases != 0 && o.first("databases") {
			o.Logger.Warn("another node has another number of databases: its clients cannot select the same as those of this one. "+
				"The directive databases should be equal on all nodes", "databases", own.Databases, "other", r.ID, "other_databases", r.Databases)
		}
	}
}

// tellPredecessor tells of another node that is known at this node's address. A node that lost its directory and was started again as before has
// joined as another, and what it was is missed until somebody says that it is gone.
func (o *Oddities) tellPredecessor(own, other *membership.Record) {
	remedy := "RING REMOVE " + string(other.ID)
	if own.State == ring.Joining && own.Change == 0 { // it stands by
		remedy = "RING REPLACE " + string(other.ID) + " " + string(own.ID)
	}
	o.Logger.Warn("another node is known at this node's address. If that is what this one was before it lost its directory, it is gone for good",
		"node", own.ID, "other", other.ID, "remedy", remedy)
}
