// Package usage tracks approximately when and how often keys are accessed, so that eviction can choose its victims.
//
// Like Redis, it keeps a few bytes per key and relies on sampling. For LRU they hold the time of the last access; for
// LFU, the minute of the last access and a logarithmic counter that decays over time. Unlike in Redis, they are in a
// table indexed by the key's hash, because a key need not be in memory. Keys that collide appear more used than they
// are. A Table is safe for concurrent use.
package usage
