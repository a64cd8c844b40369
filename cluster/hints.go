package cluster

import (
	"time"

	"github.com/kindredkv/kindred/cluster/hints"
	"github.com/kindredkv/kindred/cluster/ring"
)

// HintSettings are the hinted handoff settings that can change at run time.
type HintSettings struct {
	// Rate limits hint delivery, in bytes per second; 0 pauses it.
	Rate int64
	// MaxAge is the age after which a hint is dropped, provided that other primaries have its content.
	MaxAge time.Duration
}

// newReplayer builds the replayer for this node's hints.
func (n *Node) newReplayer(settings func() HintSettings) *hints.Replayer {
	return hints.New(hints.Options{
		Self: n.peers.Self, Store: n.store, Peers: n.peers, Ring: n.peers.Ring, Now: n.now, Logger: n.logger,
		Checked: func(id ring.NodeID) bool { return n.guard.Checked(id) || !n.peers.SpeaksV20(string(id)) },
		Settings: func() hints.Settings {
			s, h := n.peers.Settings(), settings()
			return hints.Settings{Rate: h.Rate, MaxAge: h.MaxAge, Timeout: s.Timeout, W: int(s.Quorum.W)}
		},
	})
}

// HintStatus describes the hints that a node holds.
type HintStatus struct {
	// Keys is the number of hints, and Bytes their size.
	Keys, Bytes int64
	// Owners are the nodes that the hints are for, sorted by id.
	Owners []HintOwner
}

// HintOwner describes the hints held for one node.
type HintOwner struct {
	ID          string
	Keys, Bytes int64
	// Oldest is the age of the oldest hint, to the second.
	Oldest time.Duration
	hints.Status
}

// HintStatus describes the hints that this node holds.
func (n *Node) HintStatus() HintStatus {
	stats := n.store.HintStats()
	out := HintStatus{Keys: stats.Keys, Bytes: stats.Bytes}
	for _, o := range stats.Owners {
		out.Owners = append(out.Owners, HintOwner{
			ID: string(o.Owner), Keys: o.Keys, Bytes: o.Bytes,
			Oldest: max(0, n.now().Sub(o.Oldest)).Truncate(time.Second), Status: n.hints.Status(o.Owner),
		})
	}
	return out
}
