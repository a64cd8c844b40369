//go:build cgo

package server

import "github.com/kindredkv/kindred/server/config"

// outsideHeap returns the part of maxmemory that Go's runtime cannot count. With cgo, which `go install` enables,
// Pebble takes its blocks from malloc. The rest is for malloc's fragmentation and the larger program.
func outsideHeap(c *config.Config) int64 {
	if c.Dir == "" {
		return 0
	}
	return blockCacheBytes(c) + min(c.MaxMemory/4, minHeadroom)
}
