//go:build !cgo

package server

// blocksOnHeap means that Pebble's block cache is part of Go's heap.
const blocksOnHeap = true
