// Package command says what a command is, and has what all commands share: the table, Call and Request, users and their
// permissions, and statistics. The commands themselves are in packages data, admin, connection, eval and transaction.
// Package redis puts the table together, and package pipeline runs what clients send.
//
// Each command is a row of the table, a Spec: its name, arity, flags and key positions as Redis describes them, and one
// or two functions that do the work. Which function a row has says where it runs:
//
//   - Run: a command on keys of one slot. It runs at the slot's coordinator, which may be another node, inside an
//     engine.Access, and decides by the transaction and its arguments alone.
//   - Merge, beside Run: the command takes any number of keys. When they are in several slots it is cut into one
//     command for each slot, and Merge puts the replies together.
//   - Local: a command about the connection or this node. It runs at once and never waits.
//   - MayWait: a command that may wait, such as SCAN over the cluster. It runs on a goroutine of its own when all
//     before it in the pipeline is done. Beside Run it takes the case of keys in several slots. Quick may answer
//     without a goroutine, WaitsOf sends a command to it although the keys are in one slot, and Steps runs it as a
//     transaction.
//   - Block: a command that waits for other clients, such as BLPOP.
//   - Inner: a prefix of another command, such as QUORUM.
//
// Package pipeline decides by these functions how a command runs, and lists the ways.
//
// The texts of errors are those of Redis 7.2, for clients decide by them.
package command
