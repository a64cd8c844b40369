package server

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/server/config"
)

// evictions maps the values of maxmemory-policy to eviction policies.
var evictions = map[string]keyspace.Eviction{
	"noeviction":      {},
	"allkeys-lru":     {Evicts: true, By: keyspace.LeastRecent},
	"allkeys-lfu":     {Evicts: true, By: keyspace.LeastFrequent},
	"allkeys-random":  {Evicts: true, By: keyspace.AtRandom},
	"volatile-lru":    {Evicts: true, Volatile: true, By: keyspace.LeastRecent},
	"volatile-lfu":    {Evicts: true, Volatile: true, By: keyspace.LeastFrequent},
	"volatile-random": {Evicts: true, Volatile: true, By: keyspace.AtRandom},
	"allkeys-lrm":     {Evicts: true, By: keyspace.LeastModified},
	"volatile-lrm":    {Evicts: true, Volatile: true, By: keyspace.LeastModified},
	"volatile-ttl":    {Evicts: true, Volatile: true, By: keyspace.SoonestDeadline},
}

// memoryBound is the memory limit and eviction policy of an in-memory store.
type memoryBound struct {
	bytes    int64 // for keys and objects; 0 means no limit
	eviction keyspace.Eviction
	// slack is the allowed overshoot while eviction runs, so that writes need not wait for it.
	slack int64
}

const slackShare, minSlack = 64, 1 << 20

// boundOf derives the memory limit from a configuration.
func boundOf(c *config.Config) memoryBound {
	if c.Dir != "" || c.MaxMemory == 0 {
		return memoryBound{}
	}
	b := memoryBound{bytes: dataBytes(c), eviction: evictions[c.MaxMemoryPolicy]}
	if b.eviction.Evicts {
		b.slack = b.bytes/slackShare + minSlack
	}
	return b
}

// Besides its data, an idle node has about idleOther bytes, and a usage table of one byte in usageShare.
const idleOther, usageShare = 9 << 20, 30

// minYieldStep is about what a cluster evicts of small keys in 20 ms.
const minYieldStep = 64 << 10

// yield returns how far below the limit to evict while the heap holds so many other bytes, such as request ids and
// buffers. It moves in small steps from its previous result, so that a short peak costs few keys. Writers would wait
// for a step beyond what is free and half of the slack, so that is at most minYieldStep.
func (b memoryBound) yield(before, other, free int64) int64 {
	if !b.eviction.Evicts {
		return 0
	}
	excess := other - idleOther - b.bytes/usageShare
	step := min(b.slack/4, minSlack, max(free+b.slack/2, minYieldStep))
	return min(max(min(excess, before+step), before-step, 0), b.bytes/4)
}

// evictsNothing reports whether c sets an eviction policy for an on-disk store, where it has no effect.
func evictsNothing(c *config.Config) bool {
	return c.Dir != "" && c.MaxMemory > 0 && evictions[c.MaxMemoryPolicy].Evicts
}

// warnOfPolicy warns when CONFIG SET sets an ineffective eviction policy. At startup, package config warns.
func (n *Node) warnOfPolicy(c *config.Config) {
	if evictsNothing(c) {
		n.log.Warn("maxmemory-policy evicts nothing, since the store is on disk: maxmemory bounds what is in memory, "+
			"and the rest stays on disk. For a cache of the size of maxmemory set dir to \"\"",
			"maxmemory-policy", c.MaxMemoryPolicy, "dir", c.Dir)
	}
}

// full reports whether to reject commands that may need memory: the store is over its limit, and eviction will not
// change that. Writers that merely outpace eviction or reaping wait instead; see needsBackpressure.
func (n *Node) full() bool {
	if n.store.FreeMemory() >= 0 {
		return false
	}
	b := n.bound.Load()
	over := n.store.UsedMemory() - b.bytes - b.slack
	if b.bytes == 0 || over <= 0 {
		return false
	}
	return !n.cluster.Evicting() || min(over, n.store.TombstonesBeyondReserve()) > b.bytes/overshootShare
}

// overshootShare limits what writers may add after they have waited in vain for tombstones to be reaped.
const overshootShare = 16

// needsBackpressure reports whether commands that may need memory should wait for eviction or reaping.
func (n *Node) needsBackpressure() bool {
	over := n.memoryOverLimit()
	wait := over > 0 && over > n.bound.Load().slack/2 && n.cluster.Evicting()
	if !wait && n.sizing.yielding.Load() {
		n.sizing.yielding.Store(false)
	}
	return wait || n.cluster.HeldByReplica()
}

func (n *Node) memoryOverLimit() int64 { return max(n.store.ExcessMemory(), -n.store.FreeMemory()) }

// sizing is what the store's memory limits derive from. CONFIG SET and the heap's manager both change them.
type sizing struct {
	sync.Mutex
	config   *config.Config
	total    int64 // see totalMemory
	yielded  int64
	followed bool // fitBeside is being called, so data can have the memory that the block cache may need later
	// yielding lasts from a step until writers may proceed. Further steps meanwhile could keep them waiting for good.
	yielding atomic.Bool
}

// fitBeside adjusts the store's memory limits to the other bytes on the heap.
func (n *Node) fitBeside(other int64) {
	s := &n.sizing
	s.Lock()
	defer s.Unlock()
	s.followed = true
	if s.config.MaxMemory > 0 {
		n.store.SetCacheBytes(cacheBeside(s.config, n.store.BlockCacheBytes(), other))
	} else if s.total > 0 {
		n.store.SetCacheBytes(defaultCacheBeside(s.total, other))
	}
	b := n.bound.Load()
	next := b.yield(s.yielded, other, -n.memoryOverLimit())
	if next <= s.yielded || !n.needsBackpressure() || !s.yielding.Swap(true) {
		s.yielded = next
	}
	n.store.SetMemoryBound(b.bytes - s.yielded)
}

// followMemory adopts a change of totalMemory, as when a container is resized. fitBeside then resizes the cache.
func (n *Node) followMemory(total int64) {
	n.sizing.Lock()
	before := n.sizing.total
	n.sizing.total = total
	n.sizing.Unlock()
	if diff := total - before; max(diff, -diff) > before/16 { // a balloon driver causes many small changes
		n.log.Info("the available memory has changed", "bytes", total, "was", before)
	}
}

// applyBound applies the memory limit of a configuration.
func (n *Node) applyBound(c *config.Config) {
	n.sizing.Lock()
	defer n.sizing.Unlock()
	n.sizing.config, n.sizing.total = c, totalMemory()
	b := boundOf(c)
	before := n.bound.Swap(&b)
	if before == nil || before.bytes != b.bytes || before.eviction != b.eviction {
		n.usage.Use(usageTable(b, n.seams.Now().UnixMilli()))
	}
	if n.store == nil {
		return
	}
	blocks := blockCacheLimit(c)
	n.store.SetBlockCacheLimit(blocks)
	if n.sizing.followed {
		blocks = n.store.BlockCacheBytes()
	}
	n.store.SetMemoryBound(b.bytes)
	n.store.SetCacheBytes(cacheBytes(c, blocks))
}

// typicalKey is the assumed size of a key in bytes, used to size the usage table.
const typicalKey = 128

// usageTable returns the access statistics table that the eviction policy needs, or nil if it needs none.
func usageTable(b memoryBound, now int64) *keyspace.UsageTable {
	keys := int(b.bytes / typicalKey)
	switch {
	case b.bytes == 0:
		return nil
	case b.eviction.By == keyspace.LeastRecent:
		return keyspace.NewUsageTable(keyspace.Recency, keys, now)
	case b.eviction.By == keyspace.LeastFrequent:
		return keyspace.NewUsageTable(keyspace.Frequency, keys, now)
	default:
		return nil
	}
}
