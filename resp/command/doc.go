// Package command defines what a command is, and holds what all commands share: the table, Call and Request, users and
// their permissions, and statistics. The commands themselves are in packages data, admin, connection, eval and
// transaction. Package redis assembles the table, and package pipeline runs what clients send. Start reading at [Spec].
//
// A Spec has a command's name, arity, flags and key positions as Redis describes them, and the functions that implement
// it. Which functions are set determines where the command runs:
//
//   - Run: a keyed command, whose keys are in one slot. It runs at the slot's coordinator, which may be another node,
//     and depends only on its arguments and its engine.Access.
//   - Merge, with Run: the keys may span slots. The command is then split into one part per slot, and Merge combines
//     the replies.
//   - Local: a command about the connection or this node. It runs inline and never blocks. It may overtake the keyed
//     commands before it, so one that observes the store or the statistics of commands uses MayWait.
//   - MayWait: a command that may block, such as SCAN over the cluster. It runs after all earlier commands of its
//     pipeline. With Run, it handles keys in several slots. Quick, NeedsMayWait and IsScript refine this.
//   - Block: a command that waits for other clients, such as BLPOP.
//   - Inner: a prefix of another command, such as QUORUM.
//
// A SET, for example, is looked up by [Table.Find], checked by [Handler.Refusal], and turned into a cluster.Command by
// [Prepare]. Its coordinator passes that to [Handler.Run], which calls Spec.Run with a [Call]. Package pipeline lists
// all the ways a command can run.
//
// Error texts are those of Redis 7.2, because clients match on them.
package command
