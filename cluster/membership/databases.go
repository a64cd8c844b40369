package membership

import (
	"bytes"
	"fmt"
)

// Databases maps the database numbers that clients see to those in storage, as permuted by SWAPDB. It is cluster-wide
// state, so it accompanies every message of records: a node learns it together with the members, and it outlives the
// node that changed it.
type Databases struct {
	// Version orders the mappings; the greatest wins. 0 means that no databases were ever swapped.
	Version uint64 `json:"version"`
	// Stored[i] is the number under which the keys of database i are stored. Databases past its end map to themselves.
	Stored []byte `json:"stored,omitempty"`
}

// maxDatabases is the maximum number of databases.
const maxDatabases = 256

// newer reports whether d replaces o. Equal versions occur only by coincidence, and are ordered by content so that all
// nodes converge.
func (d *Databases) newer(o *Databases) bool {
	return d.Version > o.Version || (d.Version == o.Version && bytes.Compare(d.Stored, o.Stored) > 0)
}

// Validate checks that Stored is a permutation.
func (d *Databases) Validate() error {
	if len(d.Stored) > maxDatabases || (len(d.Stored) > 0 && d.Version == 0) {
		return fmt.Errorf("%w: %d databases of version %d", ErrRecords, len(d.Stored), d.Version)
	}
	var there [maxDatabases]bool
	for _, n := range d.Stored {
		if int(n) >= len(d.Stored) || there[n] {
			return fmt.Errorf("%w: databases stored as %d", ErrRecords, d.Stored)
		}
		there[n] = true
	}
	return nil
}

// Databases returns the newest known mapping.
func (m *Membership) Databases() Databases {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known.databases
}

// TakeDatabases adopts a local or remote mapping if it is newer. On return it has been saved and Events.Databases has
// been called.
func (m *Membership) TakeDatabases(d Databases) { _ = m.apply(&encoded{Databases: &d}) }
