// Package engine is the local store of one node, as others see it.
//
// Store opens the disk, puts the rooms of the house together (see DESIGN.md), and keeps what runs beside them. Tasks change keys: package apply has them run, one after
// the other for each slot. What only reads runs in views: package view. Both give the body of a task an Access to keys: package txn.
package engine
