package frontend

import "time"

// A client id is unique in the cluster and across restarts, and later connections have greater ids:
//
//	milliseconds since idEpoch (41 bits)  number of the node (12 bits)
//
// That is below 2⁵³, which JavaScript clients need. A node that accepts more than one connection in a millisecond
// borrows the following ones.

// NodeNumbers is how many node numbers client ids can tell apart.
const NodeNumbers = 1 << 12

// idEpoch is the start of 2025, in Unix milliseconds. 41 bits last for 69 years.
const idEpoch = 1_735_689_600_000

// nextID is the id of the connection after that with the id last.
func nextID(last uint64, node int, now time.Time) uint64 {
	tick := max(last/NodeNumbers+1, uint64(max(0, now.UnixMilli()-idEpoch)))
	return tick*NodeNumbers + uint64(node)
}

// newID numbers a connection. s.mu is held.
func (s *Server) newID() uint64 {
	if s.nodeNumber == nil {
		s.lastID++
	} else {
		s.lastID = nextID(s.lastID, s.nodeNumber(), time.Now())
	}
	return s.lastID
}
