// Package clustertest runs complete nodes in one process, with a network, disks and clocks that the test controls.
//
// A test runs in a testing/synctest bubble, so time is fake: waiting is free and runs are repeatable. Every node has a
// host on a memnet network that can be partitioned and healed, a file system that can lose unsynced data, and a clock
// offset. Start reading at New in cluster.go.
//
// Scenarios are scripts in testdata, with one command per line; TestScripts documents their syntax. Package sim
// generates random scenarios from seeds.
package clustertest
