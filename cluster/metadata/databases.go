package metadata

import "slices"

// Databases leads from the numbers by which clients know databases to those that their keys are stored under, and back. SWAPDB
// changes nothing but this, so it costs the same whatever the databases hold. nil: each has its own number.
//
// The protocol layer translates, once for each command; all below it knows stored numbers only.
type Databases struct{ stored, shown [256]uint8 }

// mappingOf makes the mapping of membership.Databases.Stored.
func mappingOf(stored []byte) *Databases {
	if len(stored) == 0 {
		return nil
	}
	d := &Databases{}
	for i := range d.stored {
		d.stored[i] = uint8(i)
		if i < len(stored) {
			d.stored[i] = stored[i]
		}
		d.shown[d.stored[i]] = uint8(i)
	}
	return d
}

// Stored is the number under which the keys of a database are stored.
func (d *Databases) Stored(db uint8) uint8 {
	if d == nil {
		return db
	}
	return d.stored[db]
}

// Shown is the database whose keys are stored under a number.
func (d *Databases) Shown(stored uint8) uint8 {
	if d == nil {
		return stored
	}
	return d.shown[stored]
}

func (d *Databases) same(other *Databases) bool {
	return slices.Equal(d.exchanged(0, 0), other.exchanged(0, 0))
}

// Exchange is the mapping after two databases have been exchanged.
func (d *Databases) Exchange(a, b uint8) *Databases { return mappingOf(d.exchanged(a, b)) }

// exchanged is Exchange in the form of membership.Databases.Stored.
func (d *Databases) exchanged(a, b uint8) []byte {
	stored := make([]byte, len(Databases{}.stored))
	for i := range stored {
		stored[i] = d.Stored(uint8(i))
	}
	stored[a], stored[b] = stored[b], stored[a]
	for len(stored) > 0 && int(stored[len(stored)-1]) == len(stored)-1 {
		stored = stored[:len(stored)-1]
	}
	return stored
}
