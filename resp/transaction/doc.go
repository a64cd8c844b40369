// Package transaction runs several commands as one: those between MULTI and EXEC, those of a script, or the parts of a
// command on keys of several slots. It runs at the client's node; package cluster/transaction locks the keys and
// commits.
//
// A transaction is a function of a Txn. It may be run several times, until it has all its keys, and the last run
// counts.
//
//	txn.go, attempts.go        one run, and the runs that lead to it
//	multi.go, exec*.go         MULTI, WATCH and EXEC
//	single.go                  one command as a transaction
//	script*.go, dryrun.go      what a script can do to its transaction; package eval runs the scripts
//	databases.go, keyspace.go  FLUSHDB, SWAPDB, KEYS and SCAN within a transaction
//	rehearsal.go               commands that have to ask other nodes
//	forward.go                 running at another node when the disk is nearly full
package transaction
