package frontend

import "github.com/kindredkv/kindred/cluster/ring"

// Transaction holds the commands queued since MULTI.
type Transaction struct {
	// Commands are in order. The first Kept are copies; the remainder point into the running batch.
	Commands [][][]byte
	Kept     int
	// Bytes is the memory that Commands use.
	Bytes int
	// Aborted is true if a command could not be queued, so that EXEC must fail.
	Aborted bool
	// Quorum is that of MULTI, which QUORUM may have set for it alone.
	Quorum ring.Quorum
}

// Watched is a watched key with its version at the time of WATCH.
type Watched struct {
	// DB is the number under which the database's keys were stored, and Shown the number that the client uses.
	DB, Shown uint8
	Name      string
	Version   []byte
	// Swaps is how many swaps of the database this node had seen.
	Swaps uint32
}
