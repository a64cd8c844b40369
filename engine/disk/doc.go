// Package disk keeps the rows of a store, in files or in memory. It is the one package that knows Pebble.
//
// Rows are read by iterators and changed by batches. A write that the disk refuses ends the node, so that nothing is
// acknowledged that may be lost: disks that are full, lack file descriptors or have damaged files are each told from
// that. The package also keeps what a store knows of itself: its number, how often it was opened, and a clock that
// never issues a time twice.
package disk
