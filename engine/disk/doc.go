// Package disk manages the files of a store: a write-ahead log, and sorted rows in Pebble.
//
// Writes are appended to the [Log]. Rows change only by an [Ingest], which adds whole tables atomically, and are read
// through a [Reader]. The package interprets neither log entries nor rows.
//
// A failed write stops the node, so that nothing is acknowledged that may be lost. A full disk, a shortage of file
// descriptors and damaged files are each handled differently: see DESIGN.md.
package disk
