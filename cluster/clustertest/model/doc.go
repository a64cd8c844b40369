// Package model judges what a client is told of keys that it alone uses: whatever happens to the nodes, each reply is what a Redis
// would give, for there is nobody else whose commands could come between.
//
// A Script draws commands that depend on each other. Check holds their replies against a small model of Redis: each command takes effect
// once, when it was sent, or never. The package does no I/O, so a simulation and a test of real processes share it.
//
// A command that was answered CLUSTERDOWN has not happened. A command that was answered NOQUORUM, or not at all, may have happened, and may come to
// light later. It is the last write of its keys: what is read from then on may show it or not.
package model
