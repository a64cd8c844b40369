// Package legacy converts stores of formats 1 to 5 in place, while they are being opened.
//
//  1. Each object is a row in Pebble. Cells of large collections, and pieces of long rows, have rows of their own.
//  2. Long strings may be stored in blocks.
//  3. A row may start with its deadline in the expiry index.
//  4. Small rows may be in Pebble's log only, and the last commits only in the files recent-1 and recent-2.
//  5. Values may hold the state of Redis 8's commands.
//
// There are two phases, and each can be interrupted at any point and repeated. [Recover] turns the store into one that
// was closed cleanly, still in its old format. Package disk then records the current format, which locks out earlier
// programs. [Convert] rewrites the rows within the same Pebble database: it copies some, has them synced,
// and drops the originals. The old rows that remain are thus the record of its progress.
//
// The keys of the old rows follow. Numbers are big-endian, with their bytes in parentheses.
//
//	slot (2) 'o' position (6) database (1) name         an object
//	0x4000+slot (2) generation (8) cell name            a cell; names from 0xf0 on are derived rows
//	0x4000+slot (2) generation (8) 0xff number (4)      a piece of a long row, or a block of a string
//	0xffff 'h' key of an object                         a hint
//	0xffff 'm' name                                     metadata
//	0xffff 'e', 'g', 'j' or 's' ...                     expiry index, drop markers, summaries: not needed
package legacy
