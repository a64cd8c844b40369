package coordinator

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// ReplicateKeys is Replicate for the local versions of some keys, which may repeat. It may wait for the disk.
func (c *Coordinator) ReplicateKeys(keys []object.Key, choice ring.Quorum, done func(stored bool)) {
	versions, seen := make([]engine.Proposal, 0, len(keys)), map[object.Key]bool{}
	for _, key := range keys {
		if seen[key] {
			continue
		}
		seen[key] = true
		version, err := c.versionOf(key)
		if err != nil {
			done(false)
			return
		}
		if version.Encoding != nil {
			versions = append(versions, version)
		}
	}
	c.Replicate(versions, choice, done)
}

// versionOf returns a change after which a replica has the local version of a key. It has no encoding if there is none.
func (c *Coordinator) versionOf(key object.Key) (engine.Proposal, error) {
	version := engine.Proposal{Key: key, Slot: key.Slot()}
	own, err := c.Store.Peek(key)
	if own == nil {
		return version, err
	}
	if version.Encoding, version.IsDelta = c.latestDelta(key, own); !version.IsDelta {
		version.Encoding, err = c.Store.WholeEncoding(key)
	}
	return version, err
}

// latestDelta returns the delta that has led to a large object, if the backlog has it and it needs no request id.
func (c *Coordinator) latestDelta(key object.Key, own *object.Object) (encoding []byte, ok bool) {
	before, newest := slices.Clone(own.Context), own.Context.Newest()
	for i := range before {
		before[i].Time = min(before[i].Time, newest-1)
	}
	deltas, ok := c.Store.DeltasSince(key, before, 1)
	if !ok || c.replica.unshared.Has(key) {
		return nil, false
	}
	d, err := object.DecodeDelta(deltas[0])
	return deltas[0], err == nil && d.Context().Equal(own.Context)
}
