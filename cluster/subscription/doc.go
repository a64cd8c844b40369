// Package subscription indexes Pub/Sub subscriptions.
//
// A [Table] maps topics to subscribers. A topic is a channel, a pattern, or a sharded channel, which has its own
// namespace. A [Filter] summarizes another node's table.
//
// Finding the subscribers of a message costs one map lookup, plus one for each distinct length among the patterns'
// literal prefixes. So 100,000 channels cost a publisher as much as one, and 10,000 patterns with different prefixes
// hardly more.
//
// The package has no locks, I/O or clocks.
package subscription
