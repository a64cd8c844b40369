// Package pipeline runs the batches of commands that connections bring, and chooses how each command runs. Replies
// leave in the order of the commands.
//
// A batch is cut into segments. A segment ends at a command that has to wait for all before it, and has four stages:
//
//	gather    commands are looked up and checked in order. Keyed ones are collected, local ones run.
//	execute   the cluster runs the keyed commands in one call, which costs one round trip to the replicas.
//	settle    the replies go out in order.
//	dispatch  the command that ended the segment runs.
//
// Local commands see no keys, so running them ahead of keyed ones does not show. A keyed command takes the session's
// database, protocol and quorum along when it is collected.
//
// The goroutine that calls Serve must not wait, so a stage returns a flow: it is done, or it has suspended the pipeline
// and resumes it later. pipeline.go has this state machine, and backpressure.go the waits between segments.
//
// # The ways a command can run
//
// The pipeline sends all keyed commands off alike. Package cluster chooses among the first three ways, and package
// transaction turns to the last two while a transaction runs.
//
//	way                     for                            why                                     where
//	at this coordinator     keys of one slot               the base case: no lock, group commit    keyed
//	at another coordinator  the same, led by another node  one node orders the writes to a slot    cluster/route
//	follower read           a small read at a replica      only a digest crosses the network       Spec.Near
//	local                   PING, SELECT, CLIENT ID        no keys, so the segment goes on         take
//	on a goroutine          SCAN, WAIT, CONFIG             it may wait; Quick saves the goroutine  wait, quick
//	blocking                BLPOP and the like             a waiting client costs no goroutine     block
//	transaction             several slots, EXEC, a script  atomic on any keys, by locks            transact, exec
//	EXEC in one slot        keys of one slot               one keyed command, without locks        takeExec
//	optimistic read         MGET, EXISTS on several slots  writers do not wait for readers         readOptimistically
//	snapshot read           the same on a standalone node  no split by slot, no second round       readSnapshot
//	batched scripts         scripts in a row               one round of locks and one commit       runScripts
//	forwarded               a transaction on a full disk   this node cannot store its writes       forward
//	slow script             a script that takes long       it holds no locks until it is replayed  script_slow.go
//	rehearsal               KEYS or SCAN in a transaction  it cannot wait for nodes under locks    rehearsal.go
package pipeline
