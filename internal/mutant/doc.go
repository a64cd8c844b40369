// Package mutant names the rules that Kindred's guarantees rest on, so that tests can break each one and check that the
// simulation notices (off.go). It also names the points at which tests crash a node.
//
// In an ordinary build the rules are constants and Reach is empty, so the compiler removes all of it. With the build
// tag mutants, the environment variable KINDRED_MUTANT breaks the rule that it names, and Reach calls the hook set by
// OnReach.
package mutant

// Point is a location in the code at which tests inject a crash.
type Point string

// The crash points. Each is reported with the id of the store whose node reaches it.
const (
	// BeforeCommit: a batch's changes are computed but not yet written.
	BeforeCommit Point = "before-commit"
	// AfterCommit: they are written, and synced under appendfsync always, but nobody has been notified.
	AfterCommit Point = "after-commit"
	// BeforeAcknowledgement: W stores have confirmed, or the command has failed, but its sender has no reply yet.
	BeforeAcknowledgement Point = "before-acknowledgement"
	// AfterAcknowledgement: the sender has been given the reply.
	AfterAcknowledgement Point = "after-acknowledgement"
	// AmidHandoff: a bootstrapping store has received a page of objects, or a store is about to drop data that others
	// cover.
	AmidHandoff Point = "amid-handoff"
	// AfterForget: a store has reaped tombstones that all nodes hold.
	AfterForget Point = "after-forget"
)
