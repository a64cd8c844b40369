// Package feed tells clients which commands the nodes run. A client that has sent MONITOR is told of those of all nodes.
//
//	Follow     a node with such clients asks each other node for its commands (KindCommands). An answer comes when there are some, or after a while
//	           without any; then the next is asked for.
//	Tell       a command that a node has run goes to its own clients at once, and is kept for a moment for each node that asks.
//
// Lines are told once, and those of one client in their order. Some are lost when a connection breaks, or when a node asks too slowly. Nothing is kept while
// nobody asks.
package feed
