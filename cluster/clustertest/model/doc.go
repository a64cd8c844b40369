// Package model checks the replies that a client gets for keys that no other client uses. Whatever happens to the
// nodes, each reply must be the one Redis would give, because no other commands can interleave.
//
// A Script generates commands that depend on each other. Check compares their replies with a small model of Redis in
// which each command takes effect either once, when it was sent, or never. The package does no I/O, so the simulation
// and the tests of real processes share it.
//
// A command that failed with CLUSTERDOWN has not taken effect. One that failed with NOQUORUM, or got no reply, is in
// doubt and may become visible later. It must be the last write to its keys, and later reads may or may not reflect it.
package model
