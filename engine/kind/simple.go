package kind

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// ClearSimple is Clear for a simple object. It reports false and changes nothing if that would settle a total.
func ClearSimple(o *object.Simple) bool {
	for j := range o.Increments {
		if i := (increment{name: o.Increments[j].Name}); len(i.name) != nameSize || i.actor() != o.Dot.Actor {
			return false
		}
	}
	o.Clear()
	return true
}

// SetSimple is Set without keepTTL, likewise.
func SetSimple(o *object.Simple, value []byte) bool {
	cleared := ClearSimple(o)
	if cleared {
		o.SetValue(value)
	}
	return cleared
}

// AddSimple is Add and Addition.Make for a simple object. It reports false and changes nothing if Add would fail, or a
// total is not a whole number of 64 bits.
func AddSimple(o *object.Simple, delta int64) (sum int64, ok bool) {
	if o.Value.Time != 0 {
		if sum, ok = wire.ParseInt(o.Value.Payload); !ok {
			return 0, false
		}
	}
	room := o.Buffer()
	own := increment{name: incrementNameIn(room, ones, o.Dot.Actor), epoch: o.Dot.Time}
	var cell *object.SimpleCell
	for i := range o.Increments {
		c := &o.Increments[i]
		epoch, total, valid := readTotal(c.Name, c.Payload)
		if sum, ok = addInt(sum, total.small); !ok || !valid || c.Name[1] != ones || total.large != nil {
			return 0, false
		}
		if c.Name == own.name {
			cell, own.epoch, own.total = c, epoch, total
		}
	}
	sum, fits := addInt(sum, delta)
	if own.total.small, ok = addInt(own.total.small, delta); !ok || !fits {
		return 0, false
	}
	if cell == nil {
		cell = o.AddIncrement(own.name)
	}
	cell.Dot, cell.Payload = o.Dot, own.payload(room[nameSize:nameSize])
	return sum, true
}
