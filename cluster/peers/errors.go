package peers

import (
	"errors"

	"github.com/kindredkv/kindred/cluster/coordinator"
)

// noClusterError is the ErrClusterDown of a node that knows of no member, with the reason.
type noClusterError struct{ why string }

func (u noClusterError) Error() string { return "this node has not found its cluster yet: " + u.why }

// Unwrap returns ErrClusterDown: the command had no effect.
func (noClusterError) Unwrap() error { return coordinator.ErrClusterDown }

// Down returns the error for commands that no node can coordinate.
func (p *Peers) Down() error {
	if !p.started.Load() || p.HasMember() {
		return coordinator.ErrClusterDown
	}
	return noClusterError{p.joinStatus()}
}

// joinStatus describes, for operators, why the cluster has not been found yet.
func (p *Peers) joinStatus() string {
	switch why := p.Members.JoinFailure(); {
	case why != "":
		return why
	case !p.Members.Joined():
		return "it is contacting the nodes listed in join"
	}
	return "none of the nodes it has reached is a member"
}

// ErrNoContact means that this node knows of members but cannot tell yet whether they are up.
var ErrNoContact = errors.New("this node has not met another yet")
