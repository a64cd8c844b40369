// Package row has the names and the bytes of the rows that a store keeps.
//
// The slot leads a name, so a slot is one range of rows. Within it the objects are in the order of their position, so a
// bucket of the slot's tree is one range too.
//
//	slot (2) 'o' position (6) database (1) name     an object
//	0x4000 + slot (2) generation (8) cell name      a cell of an object that is large
//	0xffff 'm' name                                 a fact about the store
//	0xffff 'e' deadline (8) the key of an object    a deadline to come
//	0xffff 'h' the key of an object                 a hint
//	0xffff 's' slot (2)                             the summary of a slot
//	0xffff 'j' shard (2) sequence (8)               summary changes of one batch
//	0xffff 'g' slot (2) generation (8)              a generation of cells to be dropped
//
// Functions that append a name or a row take a buffer, for the applier uses its own again and again.
package row
