package expiry

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Row is a row that says when a key is due: at its own deadline or an earlier one, or at the first of those that its
// fields have, or had.
type Row struct {
	Key      object.Key
	Deadline int64
}

// Holds reports whether a key's object still says what the row does.
func (r Row) Holds(o *object.Object) bool {
	return o != nil && (r.Deadline == o.Deadline() || r.Deadline == kind.NextFieldDeadline(o))
}

// Place is where a look at the rows goes on. The zero value is the start.
type Place []byte

// At is the place of the first deadline that is not before a Unix millisecond.
func At(deadline int64) Place { return row.AppendDueKey(nil, deadline, nil) }

// Each visits the rows up to a Unix millisecond from a place on. visit says whether one counts against the limit. next
// is the place behind the last; nil when there are no more.
func Each(
	d *disk.Disk, now int64, from Place, limit int, visit func(Row) (counts bool, err error),
) (next Place, err error) {
	start, _ := row.LocalRange(row.TagDue)
	if from != nil {
		start = from
	}
	iter, err := d.Iter(start, row.AppendDueKey(nil, now+1, nil))
	if err != nil {
		return nil, fmt.Errorf("due: %w", err)
	}
	defer func() {
		if closeErr := iter.Close(); err == nil && closeErr != nil {
			err = fmt.Errorf("due: %w", closeErr)
		}
	}()
	visited := 0
	for ok := iter.First(); ok; ok = iter.Next() {
		if visited == limit {
			return append(Place(nil), iter.Key()...), nil
		}
		stored := iter.Key()
		_, _, key, err := row.SplitKey(stored[min(row.DuePrefix, len(stored)):])
		if err != nil {
			return nil, fmt.Errorf("due: %w", err)
		}
		counts, err := visit(Row{key, row.DeadlineIn(stored)})
		if err != nil {
			return nil, err
		}
		if counts {
			visited++
		}
	}
	return nil, iter.Error()
}

// Range is the earliest and the latest deadline; ok is false when there is none.
func Range(d *disk.Disk) (first, last int64, ok bool, err error) {
	iter, err := d.Iter(row.LocalRange(row.TagDue))
	if err != nil {
		return 0, 0, false, fmt.Errorf("due: %w", err)
	}
	if ok = iter.First() && len(iter.Key()) >= row.DuePrefix; ok {
		first = row.DeadlineIn(iter.Key())
		if ok = iter.Last() && len(iter.Key()) >= row.DuePrefix; ok {
			last = row.DeadlineIn(iter.Key())
		}
	}
	if err = errors.Join(iter.Error(), iter.Close()); err != nil {
		err = fmt.Errorf("due: %w", err)
	}
	return first, last, ok, err
}
