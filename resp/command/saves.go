package command

import (
	"sync"
	"time"
)

// Saves is what is known of the files that were written.
type Saves struct {
	Mu      sync.Mutex // guards all below
	Running bool
	Began   time.Time
	Last    time.Time // when the last that succeeded was done; zero: there is none
	Took    time.Duration
	Written int
	Failed  bool // the last
	// Changes is StoreFacts.Changes at the start of the last save that succeeded.
	Changes uint64
}
