// Package engine is the local store of one node.
//
// Store wires the other engine packages together. Writes are tasks
// (Store.Do) or transactions (Store.Transact), which package apply runs serially per slot. Reads run concurrently in
// views (Store.Read, package apply). In both, a txn function reaches its keys through an Access (package txn).
//
// Start with task.go and store.go. DESIGN.md has the invariants and the design.
package engine
