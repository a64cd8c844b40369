package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Regions returns the links to other regions.
func (n *Node) Regions() *region.Service { return n.regions }

func (n *Node) newRegions(o *Options) (*region.Service, error) {
	return region.New(region.Options{
		Host: o.Regions, Store: o.Store, Peers: n.peers, Coordinator: n.coordinator, Register: n.register,
		Journal: &n.journal, Execute: n.Execute, WithLocks: n.txns.WithLocks, ServeCopy: n.copies.Serve,
		Unapplied: n.hasUnapplied, OldestMessage: n.oldestMessage, Logger: o.Logger, ReplicaJournal: &n.replicaJournal,
		Copy: func(ctx context.Context, from ring.NodeID, key object.Key) error {
			return n.copies.Fetch(ctx, from, key, nil)
		},
		Channels: n.channels, Events: n.events, Coordinates: n.coordinates, Serving: n.Serving,
		Hung:       func() bool { return n.outliers.Hung() },
		SerialKeys: func() []string { return n.SerialStatus().Patterns },
		Swapped:    func() bool { return n.Databases().Swapped() },
	})
}

// copyMetadata fetches what a bootstrap needs from a primary before its objects: the checkpoint and the votes.
func (n *Node) copyMetadata(from ring.NodeID, slots *engine.SlotSet) error {
	if err := n.regions.CopyCheckpoint(from); err != nil {
		return err
	}
	return n.consensus.CopyFrom(from, slots)
}

var errReplayElsewhere = errors.New("the key has its home in another region, which must follow the Redis instead")

// batchRoute is how a run of a batch's commands is executed.
type batchRoute struct {
	home    string
	regions uint8
	refusal error
}

func (n *Node) batchRouteOf(c *Command) batchRoute {
	if c.Forwarded != nil { // its commands must stay in one run, because each run sends all of them
		return batchRoute{home: c.Forwarded.Home}
	}
	use := region.Use{Keys: c.Keys, Writes: c.Mode&Write != 0, Serial: n.isSerial(c), Regions: int(c.Quorum.Regions)}
	home, err := n.regions.Route(use)
	if home != "" && c.Mode&Replay != 0 { // its checkpoint and its lease are in this region
		return batchRoute{refusal: errReplayElsewhere}
	}
	return batchRoute{home, c.Quorum.Regions, err}
}

// LeavesRegion reports whether a batch will wait for another region.
func (n *Node) LeavesRegion(batch []*Command) bool {
	return n.regions.Routes() && slices.ContainsFunc(batch, func(c *Command) bool {
		return (c.Quorum.Regions > 1 && c.Mode&Write != 0) || n.batchRouteOf(c).home != ""
	})
}

// executeRouted is Execute in a region. Runs of commands with the same route take turns.
func (n *Node) executeRouted(batch []*Command, done func()) bool {
	if !slices.ContainsFunc(batch, func(c *Command) bool { return n.batchRouteOf(c) != batchRoute{} }) {
		return n.executeHere(batch, done)
	}
	go func() {
		for rest := batch; len(rest) > 0; {
			route, end := n.batchRouteOf(rest[0]), 1
			for end < len(rest) && n.batchRouteOf(rest[end]) == route {
				end++
			}
			n.executeRun(route, rest[:end])
			rest = rest[end:]
		}
		done()
	}()
	return false
}

func (n *Node) executeRun(route batchRoute, run []*Command) {
	switch {
	case route.refusal != nil:
		for _, c := range run {
			c.Err = route.refusal
		}
	case route.home != "":
		n.regions.ExecuteAt(route.home, run)
	default:
		ended := make(chan struct{})
		if finished := n.executeHere(run, func() { close(ended) }); !finished {
			<-ended
		}
		confirm := sync.OnceValue(func() error { return n.ConfirmRegions(route.regions) })
		for _, c := range run {
			if c.Err == nil && c.Mode&Write != 0 {
				c.Err = confirm()
			}
		}
	}
}

// ConfirmRegions waits until a number of regions have this one's acknowledged writes.
func (n *Node) ConfirmRegions(regions uint8) error {
	if regions <= 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(n.peers.Context(), n.peers.Settings().Timeout)
	defer cancel()
	if n.regions.AwaitRegions(ctx, int(regions)) != nil {
		return fmt.Errorf("%w: fewer than %d regions have confirmed it", ErrNoQuorum, regions)
	}
	return nil
}

// routeTxn returns why a transaction cannot run in this region, or nil. The protocol layer forwards those that name
// keys of another home.
func (n *Node) routeTxn(s *Txn) error {
	home, err := n.regions.Route(region.Use{
		Keys: slices.Values(s.Keys), Writes: !s.ReadOnly, Serial: n.HasSerialKey(s.Quorum, s.Keys),
		Regions: int(s.Quorum.Regions),
	})
	if home != "" {
		err = fmt.Errorf("a key has its home in region %s: a script must declare one such key, and a transaction "+
			"may hold only commands on keys", home)
	}
	return err
}

// runRoutedTxn is RunTxn in a region.
func (n *Node) runRoutedTxn(s *Txn, done func()) bool {
	if err := n.routeTxn(s); err != nil {
		s.Err = err
		return true
	}
	if s.Quorum.Regions <= 1 || s.ReadOnly {
		return n.runTxnHere(s, done)
	}
	confirm := func() {
		if s.Err == nil {
			s.Err = n.ConfirmRegions(s.Quorum.Regions)
		}
		done()
	}
	if finished := n.runTxnHere(s, func() { go confirm() }); finished {
		go confirm()
	}
	return false
}
