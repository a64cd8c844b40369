// Package replication makes commands of what a Redis keeps on disk: RDB files, append-only files, and directories of these with their manifest. The same
// commands come over the wire to a replica.
//
// A Unit is what takes effect at once: a key with its value, a command, or a transaction. They are in the order of the file.
package replication
