package frontend

// Transaction is what a client has sent since MULTI.
type Transaction struct {
	// Commands are in their order. The first Kept are copies, and the others share the memory of the batch that runs.
	Commands [][][]byte
	Kept     int
	// Bytes is what they take in memory.
	Bytes int
	// Faulty says that a command could not be queued: EXEC is to do nothing.
	Faulty bool
}

// follows reports whether the client is subscribed to something, and how many keys it watches.
func (s *Session) follows() (subscribed bool, watched int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Subscriptions() > 0, len(s.Watched)
}

// Watched is a key that the client watches, as WATCH found it.
type Watched struct {
	// DB is the number that the database's keys were stored under, Shown that by which the client knows it.
	DB, Shown uint8
	Name      string
	Version   []byte
}
