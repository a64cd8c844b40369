// Package summary keeps what a store knows of each slot without looking at its rows: a Merkle tree, the number of live
// keys by database, and the number of tombstones.
//
// Summaries are in memory, and follow each batch of the applier: Stage adds to the batch what keeps them on disk, and
// Publish shows the changes when it is committed. Load brings them back when the store is opened. Build tells from the
// rows what they should be.
package summary
