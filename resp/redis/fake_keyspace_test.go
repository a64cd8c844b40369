package redis

import (
	"context"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

func (c *fakeCluster) Scan(_ context.Context, r keyspace.ScanRequest) (out keyspace.ScanResult, err error) {
	err = c.store.Scan(c.slots(r.Scope, r.Slot), engine.Cursor{},
		func(_ engine.Cursor, key object.Key, o *object.Object) bool {
			if key.DB == r.DB && !o.Tombstone() {
				out.Keys = append(out.Keys, key.Name)
			}
			return true
		})
	slices.Sort(out.Keys)
	return out, err
}

func (c *fakeCluster) Count(
	_ context.Context, db uint8, scope keyspace.Scope, slot object.Slot, _ ring.Quorum,
) (keyspace.KeyCount, error) {
	n := c.store.Total(c.slots(scope, slot)).Counts(db)
	return keyspace.KeyCount{Keys: n.Live, Expiring: n.Expiring, ExpiringFields: n.ExpiringFields}, nil
}

func (c *fakeCluster) OwnScope() keyspace.Scope { return keyspace.ScopeOf(c.slots(keyspace.Own, 0)) }

func (c *fakeCluster) CountEach(
	ctx context.Context, dbs []uint8, scope keyspace.Scope, choice ring.Quorum,
) (counts []keyspace.KeyCount, err error) {
	for _, db := range dbs {
		n, _ := c.Count(ctx, db, scope, 0, choice)
		counts = append(counts, n)
	}
	return counts, nil
}

func (c *fakeCluster) RandomKey(context.Context, uint8, ring.Quorum) (string, bool, error) {
	return "", false, nil
}

func (c *fakeCluster) ExpireNow(keys []object.Key) {
	for _, key := range keys {
		done := make(chan struct{})
		if !c.run([]*cluster.Command{keyspace.ExpireCommand(key)}, func() { close(done) }) {
			<-done
		}
	}
}
