package server

import (
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/usage"
	"github.com/kindredkv/kindred/server/config"
)

// evictions are what the values of maxmemory-policy mean.
var evictions = map[string]keyspace.Eviction{
	"noeviction":      {},
	"allkeys-lru":     {Evicts: true, By: keyspace.LeastRecent},
	"allkeys-lfu":     {Evicts: true, By: keyspace.LeastFrequent},
	"allkeys-random":  {Evicts: true, By: keyspace.AtRandom},
	"volatile-lru":    {Evicts: true, Volatile: true, By: keyspace.LeastRecent},
	"volatile-lfu":    {Evicts: true, Volatile: true, By: keyspace.LeastFrequent},
	"volatile-random": {Evicts: true, Volatile: true, By: keyspace.AtRandom},
	"volatile-ttl":    {Evicts: true, Volatile: true, By: keyspace.SoonestDeadline},
}

// memoryBound is what a node with its store in memory goes by.
type memoryBound struct {
	bytes    int64 // of keys and their objects; 0: no bound
	eviction keyspace.Eviction
	// slack is how much more may be held while keys are being evicted, so that writes need not wait for that.
	slack int64
}

const (
	// memoryCacheShare is the share of maxmemory that the hot cache takes of a store in memory.
	memoryCacheShare = 16
	// memoryRowsShare is the part of maxmemory that rows may take by the store's account. What was replaced or removed stays until it is compacted, and
	// the garbage collector needs some room.
	memoryRowsShare, memoryRowsOf = 5, 8
	slackShare                    = 16
	leastSlack                    = 1 << 20
)

// boundOf is the bound of a configuration.
func boundOf(c *config.Config) memoryBound {
	if c.Dir != "" || c.MaxMemory == 0 {
		return memoryBound{}
	}
	b := memoryBound{bytes: max(1, c.MaxMemory/memoryRowsOf*memoryRowsShare), eviction: evictions[c.MaxMemoryPolicy]}
	if b.eviction.Evicts {
		b.slack = b.bytes/slackShare + leastSlack
	}
	return b
}

// evictsNothing reports that a configuration asks for the eviction of keys from a store that is on disk.
func evictsNothing(c *config.Config) bool {
	return c.Dir != "" && c.MaxMemory > 0 && evictions[c.MaxMemoryPolicy].Evicts
}

// warnOfPolicy tells an operator that asks for a cache of a fixed size by CONFIG SET; at the start the configuration does.
func (n *Node) warnOfPolicy(c *config.Config) {
	if evictsNothing(c) {
		n.log.Warn("maxmemory-policy evicts nothing, since the store is on disk: maxmemory bounds what is in memory, and the rest stays on disk. "+
			"For a cache of the size of maxmemory set dir to \"\"", "maxmemory-policy", c.MaxMemoryPolicy, "dir", c.Dir)
	}
}

// full reports that commands which may need memory are to be refused: the store holds too much, and nothing is left that may be evicted. What writes
// faster than keys are evicted waits, see crowded.
func (n *Node) full() bool {
	room := n.store.Room()
	return room < 0 && room < -n.bound.Load().slack && !n.cluster.Evicting()
}

// crowded reports that commands which may need memory should wait for the eviction of keys.
func (n *Node) crowded() bool {
	room := n.store.Room()
	return room < 0 && room < -n.bound.Load().slack/2 && n.cluster.Evicting()
}

// takeBound takes the bound of a configuration into force.
func (n *Node) takeBound(c *config.Config) {
	b := boundOf(c)
	before := n.bound.Swap(&b)
	if before == nil || before.bytes != b.bytes || before.eviction != b.eviction {
		n.usage.Use(usageTable(b, n.seams.Now().UnixMilli()))
	}
	if n.store != nil {
		n.store.SetMemoryBound(b.bytes)
	}
}

// typicalKey is about what a key takes; there are as many places for uses as keys of that size.
const typicalKey = 512

// usageTable is what an eviction has to know of the uses of keys, nil where it asks for nothing.
func usageTable(b memoryBound, now int64) *usage.Table {
	keys := int(b.bytes / typicalKey)
	switch {
	case b.bytes == 0:
		return nil
	case b.eviction.By == keyspace.LeastRecent:
		return usage.New(usage.Recency, keys, now)
	case b.eviction.By == keyspace.LeastFrequent:
		return usage.New(usage.Frequency, keys, now)
	default:
		return nil
	}
}
