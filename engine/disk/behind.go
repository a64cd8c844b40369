package disk

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/dirty"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// behind writes the rows of small objects behind. A commit takes them to the log and to memory; the tables get them
// later, each once however often it has changed meanwhile, and in their order there. DESIGN.md tells why.
//
// Slots are fed one after the other, again and again. How far a turn has come goes by how much was logged since it
// began: it is over when that is as much as may wait. So no row from before the last turn is in the log only, and the
// log from before it can go.
//
// All but rows belongs to the holder of Disk.commit.
type behind struct {
	disk *Disk
	rows *dirty.Rows // nil where nothing is written behind
	most int64       // how many bytes of rows a turn lasts

	next   object.Slot       // of the present turn
	logged int64             // bytes of rows, since it began
	before int64             // and in earlier turns
	passed [turnParts]uint64 // for each part of a turn the newest file of the log when it was last over
	needed uint64            // the oldest file that has rows which the tables lack
	batch  *pebble.Batch     // for the tables
	slot   []dirty.Row       // reused, as is key
	key    []byte
	given  int64 // bytes, to the tables

	fed atomic.Uint64 // counts the batches that tables were given: see Fresh

	// The rest belongs to tend.
	due      chan struct{} // it is to run
	seen     int64         // what was logged in all at its last look
	file     uint64        // the newest file then
	fileFrom int64         // what had been logged in all when that was first seen
}

const (
	// mostKept is how long a row may be that is written behind. What costs with a longer one is its bytes.
	mostKept = 4 << 10
	// turnParts is how many parts a turn has, for the log to go part by part.
	turnParts = 16
	// fedSlots is how many slots get to the tables at a time, at least.
	fedSlots = 8
	// fedBytes is how many bytes a batch for the tables has, about.
	fedBytes = 64 << 10
)

// PutObject writes the row of a small object, or removes that of one which is gone. key is that of the row. A batch
// changes each object once.
func (b *Batch) PutObject(at row.Place, key []byte, r cache.Record) error {
	stored := r.Row()
	if w := &b.disk.behind; w.rows == nil || len(stored) > mostKept || b.disk.Short() {
		b.Replace(r.Key())
		if len(stored) == 0 {
			return b.Delete(key)
		}
		return b.Set(key, stored)
	}
	b.kept = append(b.kept, dirty.Row{Place: at, Record: r})
	b.room = appendLogged(b.room[:0], key, stored)
	return b.rows.LogData(b.room, nil)
}

// Replace says that the batch changes the row of an object in the tables.
func (b *Batch) Replace(key object.Key) {
	if b.disk.behind.rows != nil {
		b.stored = append(b.stored, key)
	}
}

// ReplaceAll says that the batch removes the rows of all objects of the slots from first on that are below end.
func (b *Batch) ReplaceAll(first, end object.Slot) { b.cleared = [2]object.Slot{first, end} }

// Dirty is the row of a key that the tables do not have yet, nil when they have what there is. An iterator that was
// opened after the call sees that.
func (d *Disk) Dirty(key object.Key) cache.Record {
	if d.behind.rows == nil {
		return nil
	}
	return d.behind.rows.Get(key)
}

// begin makes the disk write behind, if it is to. On a small one that is less, for the log takes up to twice as much.
func (w *behind) begin() {
	o := &w.disk.options
	if w.most = o.DirtyBytes; w.disk.InMemory() {
		w.most = 0
	} else if usage, err := o.FS.GetDiskUsage(o.Dir); err == nil {
		headroom, _ := spaceOf(int64(usage.TotalBytes))
		w.most = min(w.most, headroom/2)
	}
	if w.most > 0 {
		w.rows, w.batch = &dirty.Rows{}, w.disk.db.NewBatch()
	}
}

// end comes when nobody uses the disk any more.
func (w *behind) end() error {
	if w.batch == nil {
		return nil
	}
	return w.batch.Close()
}

// committed takes over what a batch that was written has kept back from the tables.
func (w *behind) committed(b *Batch) error {
	if w.rows == nil {
		return nil
	}
	if b.cleared[1] > 0 {
		w.rows.Clear(b.cleared[0], b.cleared[1], false)
	}
	if len(b.kept)+len(b.stored) == 0 {
		return nil
	}
	if full, some := w.rows.Change(b.kept, b.stored); some {
		if err := w.feed(full, full+1, true); err != nil {
			return err
		}
	}
	for i := range b.kept {
		w.logged += int64(len(b.kept[i].Record))
	}
	return w.goOn()
}

// goOn has the turn come as far as it should be.
func (w *behind) goOn() error {
	due := object.Slot(min(w.logged*object.Slots/w.most, object.Slots))
	if due < w.next+fedSlots && due < object.Slots {
		return nil
	}
	if err := w.feed(w.next, due, true); err != nil {
		return err
	}
	for part := partOf(w.next); part < partOf(due); part++ {
		// All slots have been fed since this part was last over.
		w.needed, w.passed[part] = max(w.needed, w.passed[part]), w.disk.logs.newest.Load()
	}
	if w.next = due; due == object.Slots {
		w.before += w.logged
		w.next, w.logged = 0, 0
	}
	return nil
}

// partOf is how many parts of a turn are over when a slot is the next.
func partOf(next object.Slot) int { return int(next) * turnParts / object.Slots }

// feed gives the tables the dirty rows of the slots from first on that are below end. soon says that there will be
// others soon.
func (w *behind) feed(first, end object.Slot, soon bool) error {
	for slot := first; slot < end; slot++ {
		if w.rows.Some(slot, slot+1) {
			if err := w.add(slot); err != nil {
				return err
			}
		}
		if w.batch.Len() < fedBytes && slot+1 < end || w.batch.Empty() {
			continue
		}
		if err := w.send(); err != nil {
			return err
		}
		w.fed.Add(1)
		w.rows.Clear(first, slot+1, soon)
		first = slot + 1
		w.batch.Reset()
	}
	return nil
}

// send gives the batch for the tables to Pebble or its queue.
func (w *behind) send() (err error) {
	w.disk.trail.wrote(w.batch.Len())
	w.given += int64(w.batch.Len())
	if !w.disk.queue.takes(w.batch, 0) {
		return w.disk.writeNow(w.batch, pebble.NoSync)
	}
	w.batch, err = w.disk.queue.add(w.batch)
	return err
}

// add adds the rows of a slot to the batch for the tables.
func (w *behind) add(slot object.Slot) (err error) {
	w.slot = w.rows.Append(w.slot[:0], slot)
	for _, r := range w.slot {
		w.key = row.AppendKeyAt(w.key[:0], r.Place, r.Record.Key())
		if stored := r.Record.Row(); len(stored) > 0 {
			err = w.batch.Set(w.key, stored, nil)
		} else {
			err = w.batch.Delete(w.key, nil)
		}
		if err != nil {
			return err
		}
	}
	clear(w.slot)
	return nil
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
