package server

import (
	"math/rand/v2"
	"os"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/disk"
)

// Seams are a node's dependencies on its environment. With separate seams, many nodes can run in one process.
type Seams struct {
	// Now is the wall clock.
	Now func() time.Time
	// Network carries clients and peers.
	Network transport.Network
	// Gossip is memberlist's transport; nil means UDP and TCP.
	Gossip memberlist.Transport
	// FS holds the store.
	FS disk.FS
	// Random generates ids. It is used only at startup.
	Random *rand.Rand
	// Fatal must stop the node immediately: its store has failed, and it must acknowledge nothing more.
	Fatal func(error)
}

// SystemSeams returns the seams of the operating system. Their Fatal exits the process.
func SystemSeams() Seams {
	return Seams{
		Now:     time.Now,
		Network: transport.TCP{},
		FS:      disk.Files,
		Random:  rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		Fatal:   func(error) { os.Exit(1) },
	}
}
