package lookup

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/row"
)

// Moment is an object as of one moment, for a body that may look at it for as long as it likes. The zero value has
// none.
type Moment struct {
	Object *object.Object // nil when the store knew nothing

	keys   *Keys
	key    object.Key
	body   Body
	iter   *disk.Iterator // over all rows
	points *disk.Iterator // for single rows, once somebody asks for one
	widths map[object.Kind]*rank.Widths
}

// Body is what looks at a moment.
type Body interface {
	// Fail takes the error of a row that could not be read.
	Fail(error)
	// Ended reports whether a walk is to end.
	Ended() bool
}

// Moment reads an object as it is now, and finds the counts for ranks that there are. It must be closed after use.
func (k *Keys) Moment(key object.Key, body Body) (*Moment, error) {
	m := &Moment{keys: k, key: key, body: body}
	if err := k.part(key.Slot()).Ranks.Still(m.read); err != nil {
		return nil, fmt.Errorf("read: %w", errors.Join(err, m.Close()))
	}
	return m, nil
}

func (m *Moment) read(find func(causal.Time, object.Kind) *rank.Widths) (err error) {
	if m.iter, err = m.keys.disk.IterOf(m.key.Slot()); err != nil {
		return err
	}
	if m.Object, err = m.iter.Object(m.key, m.keys.epoch); err != nil || m.Object == nil || m.Object.Outline == nil {
		return err
	}
	at := m.Object.Outline.Generation
	for _, k := range []object.Kind{object.List, object.ZSet} {
		if w := find(at, k); w != nil {
			m.hold(k, w)
		}
	}
	m.Object.Outline.Rows = momentRows{
		disk.Frozen{Of: m.iter, Generation: row.Generation{Slot: m.key.Slot(), At: at}, Fail: m.body.Fail}, m,
	}
	return nil
}

func (m *Moment) hold(k object.Kind, w *rank.Widths) {
	if m.widths == nil {
		m.widths = map[object.Kind]*rank.Widths{}
	}
	m.widths[k] = w
}

// Close ends the reading.
func (m *Moment) Close() (err error) {
	for _, iter := range []*disk.Iterator{m.iter, m.points} {
		if iter != nil {
			err = errors.Join(err, iter.Close())
		}
	}
	return err
}

// momentRows are the cells of an object as of one moment.
type momentRows struct {
	disk.Frozen
	*Moment
}

// Versions reads a cell.
func (r momentRows) Versions(name object.CellName) []causal.Version {
	if r.points == nil {
		points, err := r.iter.Finder()
		if err != nil {
			r.Fail(fmt.Errorf("read cell: %w", err))
			return nil
		}
		r.points = points
	}
	versions, err := r.points.Cell(r.Generation, name)
	if err != nil {
		r.Fail(err)
	}
	return versions
}

// Each visits the cells, until the body is to end.
func (r momentRows) Each(from object.CellName, visit func(*object.Cell) bool) {
	r.Frozen.Each(from, func(c *object.Cell) bool { return !r.body.Ended() && visit(c) })
}

// Back visits the cells in falling order, until the body is to end.
func (r momentRows) Back(before object.CellName, visit func(*object.Cell) bool) {
	r.Frozen.Back(before, func(c *object.Cell) bool { return !r.body.Ended() && visit(c) })
}

// Ranks are counts of this moment.
func (r momentRows) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	w := r.widths[k]
	if w == nil {
		if w = r.made(k); w == nil {
			w = kind.Ranks(r, k)
		}
		r.hold(k, w)
	}
	return w, r, func() {}
}

// made has counts made for all callers that come, and returns them if the object has not changed meanwhile, nil if it
// has.
func (r momentRows) made(k object.Kind) *rank.Widths {
	_, _, done := r.keys.Rows(r.Generation, r.Fail).Ranks(k)
	done()
	now, err := r.keys.Moment(r.key, r.body)
	if err == nil {
		err = now.Close()
	}
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
		return nil
	}
	if now.Object == nil || !now.Object.Context.Equal(r.Object.Context) {
		return nil
	}
	return now.widths[k]
}
