// Package pipeline runs the batches of commands that connections receive, and chooses how each command runs. Replies
// are sent in command order. Start reading at Handler.Serve.
//
// A batch is cut into segments. A segment ends at a command that must wait for all earlier ones, and has five stages:
//
//	gather       looks up and checks commands in order, collects the keyed ones, and runs the local ones.
//	execute      runs the keyed commands in one call to the cluster: one round trip to the replicas.
//	publish      sends the collected messages of PUBLISH.
//	sendReplies  writes the replies in order.
//	dispatch     runs the command that ended the segment.
//
// Local commands read no keys, so running them ahead of keyed ones is not observable. A keyed command captures the
// session's database, protocol and quorum when it is collected. The commands of a segment are timed together, and the
// one that ends it separately.
//
// The goroutine that calls Serve must not block, so each stage returns a flow: either it is done, or it has suspended
// the pipeline and will resume it later. pipeline.go has this state machine, backpressure.go the waits between
// segments, and inflight.go those before execute and dispatch.
//
// # Two examples
//
// SET in a cluster: gatherKeyed turns it into a cluster.Command, and execute passes that to Cluster.Execute. The slot's
// coordinator calls command.Handler.Run, which calls the Spec.Run of SET. Once the write has its quorum, sendReplies
// replies.
//
// MULTI over two slots: gatherOne queues each command with transaction.Queue. At EXEC, gatherExec cannot pack the queue
// into one keyed command, so the segment ends. dispatch reaches exec, which calls transaction.Exec.Start; the comment
// of package transaction continues from there.
//
// # The ways a command can run
//
// Unless they run in place, the pipeline submits all keyed commands alike. Package cluster chooses among the next four
// ways, and package transaction switches to the last two while a transaction runs. cluster/DESIGN.md says which ways
// are only optimizations.
//
//	way                  used for                       reason                              where
//	in place             a few small keys, no peers     no task, no copies                  inplace.go
//	standalone           keys of one slot, no peers     no route, plan or quorum            cluster
//	local coordinator    keys of one slot               base case: no lock, group commit    gatherKeyed
//	remote coordinator   the same, at another node      one node orders a slot's writes     cluster
//	follower read        a small read at a replica      only a digest crosses the network   Spec.AllowFollowerRead
//	local                PING, SELECT, CLIENT ID        no keys, so the segment continues   gatherOne
//	on a goroutine       SCAN, WAIT, CONFIG             may block; Quick avoids this        wait, quick
//	blocking             BLPOP and the like             a waiter costs no goroutine         block
//	transaction          several slots, EXEC, scripts   atomic on any keys, using locks     transact, exec
//	EXEC in one slot     EXEC or a short script         one keyed command, without locks    gatherExec, transact
//	validated read       a transaction that only reads  writers do not wait for readers     cluster, readValidated
//	optimistic read      MGET, EXISTS if that cannot    bypasses nodes, copies no key       readOptimistically
//	snapshot read        the same, standalone node      no split, no second round           readSnapshot
//	batch                neighboring transactions       one round of locks, one commit      batch.go
//	at home              keys of another region         only that region stores them        home.go
//	forwarded            a transaction on a full disk   this node cannot store the writes   forward
//	slow script          a long-running script          holds no locks until its replay     script_slow.go
//	rehearsal            KEYS, SCAN in a transaction    must not await nodes under locks    rehearsal.go
package pipeline
