package cluster

import (
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
)

// Aliases, so that the protocol layer need not import package coordinator, where they are documented.
type (
	// Command is one command on keys of one slot.
	Command = coordinator.Command
	// Forwarded is consecutive transactions that another region runs.
	Forwarded = coordinator.Forwarded
	// Remainder is the part of a reply that has not been produced yet.
	Remainder = coordinator.Remainder
	// Mode says what a command does to its keys.
	Mode = coordinator.Mode
	// Runner runs commands at their coordinator.
	Runner = coordinator.Runner
)

// The modes of commands.
const (
	Write      = coordinator.Write
	Read       = coordinator.Read
	Idempotent = coordinator.Idempotent
	NoTouch    = coordinator.NoTouch
	Paged      = coordinator.Paged
	Atomic     = coordinator.Atomic
	Replay     = coordinator.Replay
	Patches    = coordinator.Patches
	Isolated   = coordinator.Isolated
)

// PageBytes is about how much of a long reply is in memory at a time.
const PageBytes = coordinator.PageBytes

// The errors of commands.
var (
	ErrClusterDown   = coordinator.ErrClusterDown
	ErrRemoved       = peers.ErrRemoved
	ErrNoQuorum      = coordinator.ErrNoQuorum
	ErrLate          = coordinator.ErrLate
	ErrIndeterminate = coordinator.ErrIndeterminate
	ErrClosed        = coordinator.ErrClosed
	ErrNoRoom        = coordinator.ErrNoRoom
)
