package replication

// Events are the notices of a replay of files. Read is called by one goroutine, the others by any.
type Events struct {
	// Read is told of each unit before it runs.
	Read func(*Unit)
	// Refused and Waits are those of Options.
	Refused func(u *Unit, fault string)
	Waits   func(fault string)
}
