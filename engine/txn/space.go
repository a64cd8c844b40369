package txn

import (
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/quota"
)

// ErrNoRoom says that the disk is nearly full, and that a task was refused because it adds to what is stored. Nothing was changed.
var ErrNoRoom = errors.New("the disk is nearly full")

// CheckRoom is ErrNoRoom when the store is short of room and the task has merged what another replica has more of. A caller that writes for clients
// asks Short first, for it knows whether a command may add anything.
//
// before is what the store has of a key.
func (b *Base) CheckRoom(o *Outcome, before func(object.Key) *object.Object) error {
	if o.StandsIn || !b.Disk.Short() {
		return nil
	}
	for _, m := range o.Merged {
		if m.Rows == nil && quota.Content(m.Object) > quota.Content(before(m.Key)) {
			return ErrNoRoom
		}
	}
	return nil
}

// CountRefused counts a task that has ended with an error, when that is a lack of room.
func (b *Base) CountRefused(err error) {
	if errors.Is(err, ErrNoRoom) {
		b.Disk.NoteRefused()
	}
}
