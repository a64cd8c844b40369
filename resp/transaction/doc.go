// Package transaction runs several commands atomically: those between MULTI and EXEC, those of a script, or the parts
// of a command on keys of several slots. It runs on the client's node; package cluster/transaction locks the keys and
// commits.
//
// A transaction is a function of a [Txn]. Its keys are not always known in advance, so the function may run several
// times: a run that uses an unlocked key is repeated with that key locked, unless the cluster can validate it. Only the
// last run takes effect.
//
// A MULTI over two slots takes this path:
//
//  1. [Queue] stores each command in the session.
//  2. [Exec.Start] collects the keys. The function is execTxn.run.
//  3. beginTransaction passes it to Cluster.RunTxn, which locks the keys and calls txnFunc.Run.
//  4. The function checks the watched keys, and runs each command with [Txn.Do].
//  5. After the commit, runner.committed publishes the events, and execution.reply replies.
//
// The files are:
//
//	txn.go, attempts.go        one run, and the loop that repeats it
//	multi.go, exec*.go         MULTI, WATCH and EXEC
//	single.go, batch*.go       one command as a transaction, and several that share one
//	script*.go, dryrun.go      what a script can do to its transaction; package eval runs the scripts
//	function_lease.go          exclusive use of stateful function libraries
//	databases.go, keyspace.go  FLUSHDB, SWAPDB, KEYS and SCAN within a transaction
//	rehearsal.go               commands that query other nodes
//	forward.go                 running on another node when the disk is nearly full
//	block.go, home_wait.go     blocking commands on several slots, and in another region
package transaction
