// Package hyperloglog estimates the number of distinct elements in about 12 KB, following Flajolet, Fusy, Gandouet and
// Meunier, "HyperLogLog: the analysis of a near-optimal cardinality estimation algorithm" (2007), with the estimator
// from Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017). The API is in sketch.go.
//
// A sketch has 16,384 registers. An element's hash selects a register and gives it a rank, which measures how rare the
// hash is; each register holds the maximum rank of its elements. The sketch of a union is therefore the register-wise
// maximum, which is commutative and idempotent.
//
// The hash, registers, estimator and serialization are those of Redis, so either can read the other's sketches and gets
// the same count. A serialized sketch, called text here, is a 16-byte header followed by the registers in one of two
// encodings:
//
//	"HYLL" encoding (1) zeros (3) count (8, little endian)
//	dense, 0:  6 bits per register, starting at the lowest bit of the first byte
//	sparse, 1: runs of equal registers
//	  00nnnnnn           n+1 registers of 0
//	  01nnnnnn nnnnnnnn  n+1 registers of 0
//	  1vvvvvnn           n+1 registers of v+1
//
// The header's count is a cache. This package marks it as stale and never reads it. The same registers may be split
// into runs differently than in Redis, whose runs depend on the order of updates.
package hyperloglog
