// Package outlier finds the nodes that stay connected, but answer much more slowly than the others.
//
// Hedging adapts to a node's latency, and so ends up waiting for one with a bad link, processor or disk. Nor may each
// node route around it by its own judgment, because a slot would then have two coordinators for a long time. So all
// nodes, the slow one included, derive one verdict from the same reports:
//
//	observers of X ── probes ──▶ X          each compares X with the others that it observes (score.go)
//	      │
//	      └── "X is slow" ──▶ all nodes     X is slow while most of its observers say so (reports.go)
//
// Invariants:
//
//   - A verdict changes only which nodes are preferred. A slow node stays a replica, and counts towards quorums.
//   - One report can demote only its sender, which does that while it catches up after an outage.
//   - If all nodes are equally slow, none is an outlier.
//   - Reports expire, so nodes that can exchange messages come to agree.
//
// A fixed number of observers per node follows Suresh et al., Stable and Consistent Membership at Scale with Rapid
// (2018). Start with [Detector].
package outlier
