package ring

import (
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
)

// NodeID identifies a node for its lifetime: 40 lower-case hexadecimal digits, as in Redis Cluster.
type NodeID string

// idLength is the number of digits of a NodeID.
const idLength = 40

// ErrNodeID is returned for an invalid node id.
var ErrNodeID = errors.New("a node id is 40 lower-case hexadecimal digits")

// ParseNodeID checks a node id.
func ParseNodeID(s string) (NodeID, error) {
	if b, err := hex.DecodeString(s); err != nil || len(s) != idLength || hex.EncodeToString(b) != s {
		return "", fmt.Errorf("%w: %q", ErrNodeID, s)
	}
	return NodeID(s), nil
}

// ErrZone is returned for an invalid zone name.
var ErrZone = errors.New("a zone is up to 64 letters, digits, dots, hyphens and underscores, a hyphen not first")

var zones = regexp.MustCompile(`^([A-Za-z0-9._][A-Za-z0-9._-]{0,63})?$`)

// CheckZone returns ErrZone if s is not a valid zone name. The empty name is valid.
func CheckZone(s string) error {
	if !zones.MatchString(s) {
		return ErrZone
	}
	return nil
}

// State is a node's membership state.
type State uint8

const (
	// Joining nodes receive the writes of their future slots and serve no reads.
	Joining State = iota
	// Member nodes hold the data of their slots.
	Member
	// Leaving nodes still hold data and are handing it off.
	Leaving
	// Removed nodes are not part of the cluster. Their records are kept so that stale gossip cannot resurrect them.
	Removed
	// Removing nodes are permanently lost. Other nodes take over their slots from the surviving replicas.
	Removing
)

// String is the state in lower case.
func (s State) String() string {
	switch s {
	case Joining:
		return "joining"
	case Member:
		return "member"
	case Leaving:
		return "leaving"
	case Removed:
		return "removed"
	case Removing:
		return "removing"
	default:
		return fmt.Sprintf("state(%d)", uint8(s))
	}
}

// Phase is the progress of a ring change.
type Phase uint8

const (
	// Filling means that reads use the old placement and writes go to both, while the nodes that gain slots bootstrap.
	Filling Phase = iota
	// Settling means that reads use the new placement and writes still go to both, until all nodes know of it.
	Settling
	// Done means that only the new placement is in use.
	Done
)

// String is the phase in lower case.
func (p Phase) String() string {
	switch p {
	case Filling:
		return "filling"
	case Settling:
		return "settling"
	case Done:
		return "done"
	default:
		return fmt.Sprintf("phase(%d)", uint8(p))
	}
}

// Node is the part of a member record that determines the placement.
type Node struct {
	ID NodeID
	// Weight multiplies the number of tokens; values below 1 count as 1.
	Weight int
	// Zone is the node's failure domain. Replicas are placed in distinct zones if there are enough.
	Zone  string
	State State
	// Change is the number of the node's current or latest ring change, or 0. Changes run in the order of their
	// numbers, and nodes with the same number belong to one change. A joining node without a number is on standby.
	Change uint64
	// Phase is the progress of the change. The most advanced phase among its nodes applies to all of them.
	Phase Phase
	// NextWeight and NextZone are a member's values after the change. A NextWeight of 0 means that neither changes.
	NextWeight int
	NextZone   string
	// Replaces is the node whose tokens this one takes over; empty for none.
	Replaces NodeID
	// Removal is the number of a deferred removal, or 0. The node is permanently lost, but its current change must
	// complete first, because that change's placement is already in use.
	Removal uint64
	// Follows is the change that a deferred removal waited for, set when the removal begins. That change is done, and
	// this may be the only record that shows it.
	Follows uint64
}

// Gone reports whether the node is permanently lost, so that nothing waits for it.
func (n *Node) Gone() bool { return n.State == Removing || n.Removal != 0 }

// Open reports whether the node is part of an unfinished change.
func (n *Node) Open() bool {
	pending := (n.State != Member && n.State != Removed) || (n.State == Member && n.NextWeight > 0)
	return n.Change != 0 && n.Phase != Done && pending
}

// apply completes the node's change, and begins its deferred removal if it has one.
func (n *Node) apply() {
	switch {
	case n.State == Joining:
		n.State = Member
	case n.State == Leaving || n.State == Removing:
		n.State = Removed
	case n.NextWeight > 0:
		n.Weight, n.Zone, n.NextWeight, n.NextZone = n.NextWeight, n.NextZone, 0, ""
	}
	n.Phase = Done
	if n.Removal != 0 && n.State == Member {
		n.State, n.Change, n.Phase, n.Follows = Removing, n.Removal, Filling, n.Change
	}
	n.Removal = 0
}
