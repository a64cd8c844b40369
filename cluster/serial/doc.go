// Package serial orders commands and transactions by consensus. Each replica group has a Paxos register, and a change
// enters a store only after a majority has accepted it. DESIGN.md has the rules.
//
// A node has two Services: one for serial keys, and one for the ordered writes of ordinary keys (ordinary.go). In each
// it has three roles, which a command passes through in this order:
//
//	origin    receives it from a client: commands.go and combine.go, or txn.go; then send.go
//	leader    runs it, proposes its changes: leader.go, term.go, term_commands.go or term_txn.go, batch.go, round.go
//	acceptor  votes, and applies the changes: acceptor.go, registers.go, apply.go
//
// takeover.go begins a term, turns.go keeps the writers of one key apart, recovery.go finishes what failed nodes have
// left, and copy.go serves ring changes.
package serial
