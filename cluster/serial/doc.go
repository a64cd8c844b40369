// Package serial runs commands and transactions with strict serializability. Each slot is a Paxos register kept by its
// primaries, and a change enters a store only after a majority of them has accepted it. DESIGN.md has the rules.
//
// A node has three roles. A command passes through them in this order:
//
//	origin    receives it from a client: commands.go, txn.go, scheduler.go, send.go
//	leader    runs it and proposes its changes: leader.go, leader_ops.go, leader_commands.go, proposer.go, round.go
//	acceptor  votes: acceptor.go, objects.go
//
// recovery.go finishes what failed nodes have left, and copy.go moves registers in ring changes.
package serial
