package txn

// Optimistic is the Source of a transaction that can run without holding its shards.
type Optimistic interface {
	// RunOptimistically returns an error if the function must restart outside the shards.
	RunOptimistically() error
	// RequireShards returns an error if the function must restart in the shards.
	RequireShards() error
}

// RunOptimistically declares that a transaction is slow, and asks to run it without holding its shards. If it reports
// false, the function must return, and is restarted that way.
func (access *Access) RunOptimistically() bool { return access.move(Optimistic.RunOptimistically) }

// RequireShards declares that the function depends on more than its keys, or has side effects, so it must hold its
// shards. If it reports false, the function must return, and is restarted that way.
func (access *Access) RequireShards() bool { return access.move(Optimistic.RequireShards) }

func (access *Access) move(where func(Optimistic) error) bool {
	source, ok := access.source.(Optimistic)
	if !ok {
		return true
	}
	err := where(source)
	if err != nil {
		access.fail(err)
	}
	return err == nil
}
