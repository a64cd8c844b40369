package transfer

import (
	"context"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// FetchBeside has this store cover what a peer holds of a key. It does not wait.
func (c *Copies) FetchBeside(peer ring.NodeID, key object.Key, done func(error)) {
	c.Go(func() { done(c.Fetch(c.ctx, peer, key, nil)) })
}

// PushBeside has a peer cover what this store holds of a key. It does not wait.
func (c *Copies) PushBeside(peer ring.NodeID, key object.Key, done func(error)) {
	c.Go(func() {
		_, err := c.Push(c.ctx, peer, key)
		done(err)
	})
}

// Large is how repair and handoff move what is too large for their messages. Most often the other store has an older copy, and
// the latest changes are all that it lacks.
type Large struct {
	Copies *Copies
	// PullChanges and PushChanges move the latest changes alone, and fail where that is not enough. They do not wait.
	PullChanges, PushChanges func(peer ring.NodeID, key object.Key, done func(error))
}

// Fetch has this store cover what a peer holds of a key.
func (l Large) Fetch(ctx context.Context, peer ring.NodeID, key object.Key, pay func(context.Context, int) error) error {
	if await(ctx, l.PullChanges, peer, key) == nil {
		return nil
	}
	return l.Copies.Fetch(ctx, peer, key, pay)
}

// Push has a peer cover what this store holds of a key.
func (l Large) Push(ctx context.Context, peer ring.NodeID, key object.Key) (sent bool, err error) {
	if await(ctx, l.PushChanges, peer, key) == nil {
		return false, nil
	}
	return l.Copies.Push(ctx, peer, key)
}

func await(ctx context.Context, move func(ring.NodeID, object.Key, func(error)), peer ring.NodeID, key object.Key) error {
	done := make(chan error, 1)
	move(peer, key, func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
