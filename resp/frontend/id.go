package frontend

import "time"

// Client ids are unique across the cluster and across restarts, and increase with each connection to a node:
//
//	milliseconds since idEpoch (41 bits) | node number (12 bits)
//
// Ids stay below 2⁵³, as JavaScript clients require. A node that accepts several connections in one millisecond borrows
// from the following milliseconds.

// NodeNumbers is the number of distinct node numbers that a client id can hold.
const NodeNumbers = 1 << 12

// idEpoch is the start of 2025, in Unix milliseconds. 41 bits last for 69 years.
const idEpoch = 1_735_689_600_000

// nextID returns the client id that follows last.
func nextID(last uint64, node int, now time.Time) uint64 {
	tick := max(last/NodeNumbers+1, uint64(max(0, now.UnixMilli()-idEpoch)))
	return tick*NodeNumbers + uint64(node)
}

// newID allocates a client id. s.mu must be held.
func (s *Server) newID() uint64 {
	if s.nodeNumber == nil {
		s.lastID++
	} else {
		s.lastID = nextID(s.lastID, s.nodeNumber(), time.Now())
	}
	return s.lastID
}
