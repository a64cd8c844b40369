package redis

import "github.com/kindredkv/kindred/cluster/tail"

// Tail is for the handler's Replicas, and these tests have none.
func (c *fakeCluster) Tail() *tail.ChangeLog { return nil }
