package txn

import (
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/quota"
)

// ErrDiskFull means that a task was refused because it adds data to a nearly full disk. Nothing was changed.
var ErrDiskFull = errors.New("the disk is nearly full")

// CheckSpace returns ErrDiskFull if the disk is nearly full and a merge in o has grown an object. Client commands are
// checked by their caller, with Store.DiskNearlyFull, since only it knows which commands may add data.
//
// before returns a key's stored object.
func (b *Base) CheckSpace(o *Outcome, before func(object.Key) *object.Object) error {
	if o.Fallback || !b.Disk.Short() {
		return nil
	}
	for _, m := range o.Merged {
		if m.Rows == nil && quota.Content(m.Object) > quota.Content(before(m.Key)) {
			return ErrDiskFull
		}
	}
	return nil
}

// CountRefused counts a failed task if err is ErrDiskFull.
func (b *Base) CountRefused(err error) {
	if errors.Is(err, ErrDiskFull) {
		b.Disk.NoteRefused()
	}
}
