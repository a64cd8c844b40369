// Package rdb reads and writes Redis's RDB files, and the single-value payloads of DUMP and RESTORE. The format is
// described by Redis's rdb.h, listpack.md and the comments of ziplist.c and zipmap.c, and by Valkey's rdb.h.
//
// A payload is a type (1 byte), the value, the format version (2 bytes, little endian), and the CRC-64 of everything
// before it (8 bytes, little endian). Contents use the oldest encoding that can hold a value, and that encoding's
// version: 9 by default, which Redis 5 and later read; 10 (Redis 7.0) for streams; 12 (Redis 7.4) for hashes with field
// TTLs. Decode accepts every version up to 17, those of Valkey 9, and every encoding of Redis up to 8.12 except those
// of release candidates. Compact hashes become hashes, and bitmaps strings. Other types are rejected by name.
//
// Contents are encoded in pieces, as their elements are read. A Dialect writes what one kind of server can read. A
// Reader streams a file and returns its values as payloads. It splits a large value into parts, and decodes only what
// that needs.
//
// Payloads are untrusted input. Lengths are checked against the remaining bytes, and decompressed data and field names
// shared by stream entries are limited by a budget. A collection other than a stream must not be empty, no collection
// may have duplicates where elements are unique, and the parts of a stream must be consistent.
package rdb
