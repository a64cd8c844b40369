// Package runs keeps parts of large objects in memory, for walks that come back to the same place.
//
// A run has all rows of an object that are in the store between two names, without a gap. An Applier has runs for
// commands that change an object, as those of a queue do. Readers has runs for commands that read beside the applier.
// Both follow each commit.
package runs
