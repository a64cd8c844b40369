// Package tracking implements the invalidation table for Redis's client-side caching: which clients must be notified
// when a key changes. Start reading at [Table].
//
// In the default mode, a client gets one invalidation for each key that it has read. In broadcast mode, it gets one for
// every change to a key that starts with one of its prefixes.
//
// The package does no locking or I/O and has no notion of time.
package tracking
