package replication

// Events are the callbacks of a file replay. Read is called from one goroutine, the others from any.
type Events struct {
	// Read is called for each unit before it runs.
	Read func(*Unit)
	// Refused and Waits are as in ApplierOptions.
	Refused func(u *Unit, errText string)
	Waits   func(errText string)
}
