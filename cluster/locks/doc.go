// Package locks is the key lock table of one node. It orders transactions, which lock several keys at once, and plain
// commands, which pass through the same queues. It knows nothing of stores or messages.
//
// A request joins the wait queues of all its keys atomically, and is granted when it is at the head of each. So there
// is no deadlock within a node. Deadlocks across nodes are avoided by wait-die: a transaction that would wait for an
// older one is refused, releases its locks on other nodes, and retries with its original timestamp. The oldest is never
// refused. Waiting behind commands counts as waiting for the transactions that those commands wait for.
package locks
