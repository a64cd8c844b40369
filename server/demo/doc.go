// Package demo implements `kindred demo`: a local five-node cluster under load, with a console whose buttons kill,
// pause or partition a node.
//
// Each node is a separate process of this program. It differs from `kindred serve` only in a fence around its peer
// traffic, which the demo closes to simulate a network partition.
//
//	demo.go     startup and shutdown
//	nodes.go    the node processes and the actions on them
//	node.go     the code that runs inside a node process
//	fence.go    the partition for connections; gossip.go has it for packets
//	clients.go  the load; counts.go has the clients' observations
//	scenes.go   concurrent writes during a partition, and the event log
//	backend.go  the console's backend
//	routes.go   the API of the demo page
package demo
