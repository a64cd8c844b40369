package txn

// Optimistic is the Source of a transaction that can run without holding its shards.
type Leaver interface {
	// RunOptimistically returns an error if the function must restart outside the shards.
	Leave() error
	// RequireShards returns an error if the function must restart in the shards.
	Stay() error
}

// RunOptimistically declares that a transaction is slow, and asks to run it without holding its shards. If it reports
// false, the function must return, and is restarted that way.
func (access *Access) Leave() bool { return access.move(Leaver.Leave) }

// RequireShards declares that the function depends on more than its keys, or has side effects, so it must hold its
// shards. If it reports false, the function must return, and is restarted that way.
func (access *Access) Stay() bool { return access.move(Leaver.Stay) }

func (access *Access) move(where func(Leaver) error) bool {
	source, ok := access.source.(Leaver)
	if !ok {
		return true
	}
	err := where(source)
	if err != nil {
		access.fail(err)
	}
	return err == nil
}
