package server

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/server/config"
)

// metaShare is where the configured weight and zone are kept beside the data. What the node has may be something else, for
// RING STAGE changes it too: only what differs from the configuration of the last start, or is given to CONFIG SET, is a
// wish for a change.
const metaShare = "configured-share"

// The directives of a node's share.
const (
	directiveWeight = "weight"
	directiveZone   = "zone"
)

// share is a weight and a zone.
type share struct {
	weight int
	zone   string
}

// take takes over those of the configured values whose directives are named.
func (s *share) take(c *config.Config, names []string) {
	if slices.Contains(names, directiveWeight) {
		s.weight = c.Weight
	}
	if slices.Contains(names, directiveZone) {
		s.zone = c.Zone
	}
}

// wantShare begins a change of what differs from the configuration of the last start.
func (n *Node) wantShare(c *config.Config) {
	kept, known, err := n.keptShare()
	switch {
	case err != nil:
	case !known:
		err = n.keepShare(share{c.Weight, c.Zone})
	default:
		var wanted []string
		if kept.weight != c.Weight {
			wanted = append(wanted, directiveWeight)
		}
		if kept.zone != c.Zone {
			wanted = append(wanted, directiveZone)
		}
		err = n.changeShare(c, wanted)
	}
	if err != nil {
		n.log.Error("weight and zone stay as they are until the next start or CONFIG SET", "error", err)
	}
}

// checkShare begins the change that CONFIG SET asks for, or refuses it.
func (n *Node) checkShare(change config.Change) *config.Fault {
	err := n.changeShare(change.Config, change.Names)
	switch {
	case err == nil:
		return nil
	case slices.Contains(change.Names, directiveWeight):
		return &config.Fault{Directive: directiveWeight, Err: err}
	default:
		return &config.Fault{Directive: directiveZone, Err: err}
	}
}

// changeShare gives this node what is configured by the named directives, as far as it has something else.
func (n *Node) changeShare(c *config.Config, names []string) error {
	if !slices.Contains(names, directiveWeight) && !slices.Contains(names, directiveZone) {
		return nil
	}
	var has share
	has.weight, has.zone = n.cluster.Share()
	wanted := has
	wanted.take(c, names)
	var changes []rebalance.Change
	if wanted.weight != has.weight {
		changes = append(changes, rebalance.Change{Kind: rebalance.Weight, Node: n.cluster.ID(), Weight: wanted.weight})
	}
	if wanted.zone != has.zone {
		changes = append(changes, rebalance.Change{Kind: rebalance.Zone, Node: n.cluster.ID(), Zone: wanted.zone})
	}
	if len(changes) > 0 {
		if err := n.cluster.RingCommit(changes...); err != nil {
			return err
		}
	}
	kept, _, err := n.keptShare()
	if err != nil {
		return err
	}
	kept.take(c, names)
	return n.keepShare(kept)
}

// keptShare is what was configured last, as far as it has come into force; false when nothing is kept.
func (n *Node) keptShare() (s share, known bool, err error) {
	text, err := n.store.LoadMeta(metaShare)
	weight, zone, known := strings.Cut(string(text), " ")
	if err == nil && known {
		s.zone = zone
		s.weight, err = strconv.Atoi(weight)
	}
	return s, known, err
}

func (n *Node) keepShare(s share) error {
	return n.store.SaveMeta(metaShare, []byte(fmt.Sprint(s.weight, " ", s.zone)))
}
