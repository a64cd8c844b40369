//go:build cgo

package server

// blocksOnHeap is false with cgo, which `go install` enables: Pebble then takes its blocks from malloc.
const blocksOnHeap = false
