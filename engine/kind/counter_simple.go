package kind

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// AddSimple is Add and Addition.Make for a simple object. It reports false and changes nothing if Add would fail, or a
// total is not a whole number of 64 bits.
func AddSimple(o *object.Simple, delta int64) (sum int64, ok bool) {
	var base int64
	if o.Value.Time != 0 {
		if base, ok = wire.ParseInt(o.Value.Payload); !ok {
			return 0, false
		}
	}
	room := o.Buffer()
	i := increment{name: incrementNameIn(room, ones, o.Dot.Actor), epoch: o.Dot.Time}
	if c := &o.Increment; c.Time != 0 {
		if i.epoch, i.total, ok = readTotal(c.Name, c.Payload); !ok || c.Name != i.name || i.total.large != nil {
			return 0, false
		}
	}
	before, fitted := addInt(base, i.total.small)
	sum, fits := addInt(before, delta)
	if i.total.small, ok = addInt(i.total.small, delta); !ok || !fitted || !fits {
		return 0, false
	}
	o.Increment = object.SimpleCell{Name: i.name, Time: o.Dot.Time, Payload: i.payload(room[nameSize:nameSize])}
	return sum, true
}
