package rebalance

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/antientropy"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/throttle"
)

// newBackoff returns the backoff of a transfer that a store refuses, as one with a full disk does. Every attempt sends
// the refused page again.
func newBackoff() *throttle.Backoff {
	return &throttle.Backoff{Min: peers.RetryInterval, Max: 30 * time.Second}
}

// transient are the errors that cause no backoff: rings soon agree, and a transfer over a poor link advances between
// its failures.
var transient = []error{
	peers.ErrNotYet, peers.ErrUnreachable, antientropy.ErrNotShared,
	transport.ErrNotSent, transport.ErrLost, transport.ErrTimeout,
}

// refusalOf returns the error of a transfer, or nil if it is transient.
func refusalOf(err error) error {
	if slices.ContainsFunc(transient, func(cause error) bool { return errors.Is(err, cause) }) {
		return nil
	}
	return err
}
