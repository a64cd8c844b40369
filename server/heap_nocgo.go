//go:build !cgo

package server

import "github.com/kindredkv/kindred/server/config"

func outsideHeap(*config.Config) int64 { return 0 }
