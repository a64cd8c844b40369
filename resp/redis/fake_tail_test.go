package redis

import "github.com/kindredkv/kindred/cluster/feed"

// Tail is for the handler's Replicas, and these tests have none.
func (c *fakeCluster) Tail() *feed.ChangeLog { return nil }
