package ring

import (
	"errors"
	"fmt"
)

// ErrImpossibleQuorum is returned for a quorum that is larger than the number of replicas.
var ErrImpossibleQuorum = errors.New("impossible quorum")

// Quorum is the quorum that a connection or a command requests. Zero values select the node's configuration.
type Quorum struct {
	R, W   uint8
	Strict Strictness
	// Regions is how many regions confirm a write, if more than this one. It is not sent to peers.
	Regions uint8
}

// Strictness determines whether fallbacks may replace primaries.
type Strictness uint8

const (
	// StrictnessUnset inherits the setting of the enclosing scope.
	StrictnessUnset Strictness = iota
	// Sloppy lets fallbacks replace primaries that are down.
	Sloppy
	// Strict counts primaries only.
	Strict
	// Serial orders commands by consensus among the primaries. For commands without keys it is like Strict.
	Serial
)

// Or returns c with its unset fields taken from fallback.
func (c Quorum) Or(fallback Quorum) Quorum {
	if c.R == 0 {
		c.R = fallback.R
	}
	if c.W == 0 {
		c.W = fallback.W
	}
	if c.Strict == StrictnessUnset {
		c.Strict = fallback.Strict
	}
	return c
}

// Max returns the higher value of each field. An unset one is the lowest.
func (c Quorum) Max(o Quorum) Quorum {
	return Quorum{max(c.R, o.R), max(c.W, o.W), max(c.Strict, o.Strict), max(c.Regions, o.Regions)}
}

// Validate returns ErrImpossibleQuorum if R or W exceeds the replication factor n.
func (c Quorum) Validate(n int) error {
	if int(c.R) > n {
		return fmt.Errorf("%w: R is %d of %d replicas", ErrImpossibleQuorum, c.R, n)
	}
	if int(c.W) > n {
		return fmt.Errorf("%w: W is %d of %d replicas", ErrImpossibleQuorum, c.W, n)
	}
	return nil
}

// Within clamps R and W to [1, n] for a key that currently has n replicas, so that a single node is a complete store.
func (c Quorum) Within(n int) Quorum {
	n = max(1, n)
	c.R = uint8(min(max(1, int(c.R)), n))
	c.W = uint8(min(max(1, int(c.W)), n))
	return c
}

// Overlapping is Within, but strict, and raises R and W to a majority unless they overlap. It is for work that would
// destroy data if it acted on an outdated key.
func (c Quorum) Overlapping(n int) Quorum {
	c = c.Within(n)
	if majority := uint8(n/2 + 1); int(c.R)+int(c.W) <= n {
		c.R, c.W = max(c.R, majority), max(c.W, majority)
	}
	c.Strict = Strict
	return c
}

// Serves reports whether a node that reaches up of all nodes, itself included, should receive clients. It should if
// sloppy quorums allow both reads and writes. If they allow only one of the two, it should if it reaches a majority,
// because then no other node can do better.
func (c Quorum) Serves(up, all int) bool {
	return up >= int(max(c.R, c.W)) || (up >= int(min(c.R, c.W)) && 2*up > all)
}
