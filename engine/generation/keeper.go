// Package generation writes rows that no object has yet, and drops those that none has any more.
//
// What an object has beside its own row are rows of a generation: the cells of a large one, the pieces of a long row,
// the blocks of a text. The object's row names it. So an object can get other rows in one step, whatever their number:
//
//  1. A note is written that the generation is to be dropped, and then its rows, in as many batches as it takes. Nobody
//     sees them.
//  2. One batch writes the row of the object, which names the generation, and removes the note. Of the generation that
//     the object had before it writes such a note.
//  3. What has a note is dropped in the background, many generations at a time, but for those that are being filled.
//
// So whatever ends this before 2, a crash or a mistake, leaves nothing. Clearing takes the same time for large and
// small objects.
package generation

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/row"
)

// Keeper knows the generations of one store that are being filled. All methods may be called from any goroutine.
type Keeper struct {
	disk    *disk.Disk
	present *presence.Keys // is told of cells that are new
	piece   int            // how many bytes a piece has
	notice  chan struct{}  // a generation is to be dropped

	mu      sync.Mutex // guards filling, and is held while the notes of what is to be dropped are opened
	filling map[row.Generation]*Filling
}

// New returns the keeper of a store whose rows have at most so many bytes.
func New(d *disk.Disk, present *presence.Keys, rowBytes int) *Keeper {
	return &Keeper{
		disk: d, present: present, piece: max(1, rowBytes/row.PiecesOfRow), notice: make(chan struct{}, 1),
		filling: map[row.Generation]*Filling{},
	}
}

// Filling is a generation that is being filled.
type Filling struct {
	row.Generation
	keeper *Keeper
	void   bool
}

// Void reports whether the store was emptied meanwhile: the rows are gone. The appliers ask.
func (f *Filling) Void() bool { return f.void }

// End says that an object has the generation now, or none will.
func (f *Filling) End() {
	f.keeper.mu.Lock()
	defer f.keeper.mu.Unlock()
	delete(f.keeper.filling, f.Generation)
}

// Begin begins a generation of a slot.
func (k *Keeper) Begin(slot object.Slot) (*Filling, error) {
	at, err := k.disk.Clock().Now()
	if err != nil {
		return nil, err
	}
	return k.fill(row.Generation{Slot: slot, At: at}), nil
}

func (k *Keeper) fill(g row.Generation) *Filling {
	f := &Filling{Generation: g, keeper: k}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.filling[g] = f
	return f
}

// Void says that the store was emptied. No applier is at work.
func (k *Keeper) Void() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, f := range k.filling {
		f.void = true
	}
}

// Notify says that there may be a generation to drop.
func (k *Keeper) Notify() {
	select {
	case k.notice <- struct{}{}:
	default:
	}
}

const (
	// dropPause is how long notes gather, so that one round serves many.
	dropPause = 100 * time.Millisecond
	// dropAtOnce bounds the generations of one batch: each is a range deletion, which reads of the same memtable look
	// at.
	dropAtOnce = 256
)

// Run drops generations until await returns false, which waits for a notice and then for a while. settle is that of
// Drop.
func (k *Keeper) Run(await func(notice chan struct{}, while time.Duration) bool, settle func() bool) {
	k.Notify() // what an earlier run has left
	for await(k.notice, dropPause) {
		for n := dropAtOnce; n == dropAtOnce; {
			var err error
			if n, err = k.Drop(settle); errors.Is(err, disk.ErrClosed) {
				return
			} else if err != nil {
				k.disk.Fail(err)
				return
			}
		}
	}
}

// Drop drops some generations and returns how many. settle returns when what was committed before is shown to all
// readers, and false when the store is closed: a reader of an object finds its cells for as long as it is shown the
// object.
func (k *Keeper) Drop(settle func() bool) (n int, err error) {
	found, err := k.noted()
	if err != nil {
		return 0, fmt.Errorf("drop: %w", err)
	}
	if len(found) == 0 {
		return 0, nil
	}
	if !settle() {
		return 0, disk.ErrClosed
	}
	b := k.disk.NewBatch()
	defer b.Close()
	for _, g := range found {
		err = errors.Join(err, b.DeleteRange(g.AppendPrefix(nil), g.End()), b.Delete(row.DropKey(g)))
	}
	if err == nil {
		err = k.disk.Apply(b)
	}
	if err != nil {
		return 0, fmt.Errorf("drop: %w", err)
	}
	return len(found), nil
}

// noted are some generations that have a note and are not being filled.
func (k *Keeper) noted() (found []row.Generation, err error) {
	start, end := row.LocalRange(row.TagDropped)
	// A generation is entered before its note is written, and goes when that has been taken away or is true.
	k.mu.Lock()
	iter, err := k.disk.Iter(start, end)
	filling := maps.Clone(k.filling)
	k.mu.Unlock()
	if err != nil {
		return nil, err
	}
	for ok := iter.First(); ok && len(found) < dropAtOnce; ok = iter.Next() {
		key := iter.Key()[len(start):]
		if len(key) != 2+8 || binary.BigEndian.Uint16(key) >= object.Slots {
			return nil, errors.Join(row.ErrCorrupt, iter.Close())
		}
		g := row.Generation{
			Slot: object.Slot(binary.BigEndian.Uint16(key)), At: causal.Time(binary.BigEndian.Uint64(key[2:])),
		}
		if filling[g] == nil {
			found = append(found, g)
		}
	}
	return found, iter.Close()
}
