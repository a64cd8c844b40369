package command

import (
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// A node without others has all keys. So it need not divide a command that reads keys by their slots.

// readAtOnce is how many keys are looked up together: the processor's cache holds them until they are read.
const readAtOnce = 128

// reading is a command that only reads, as the store runs it.
type reading struct {
	*cluster.Command
	h *Handler
}

// Run runs the command.
func (r reading) Run(access *engine.Access) { r.h.Run(access, r.Command) }

// readsHere runs the command that ended the stretch. It reports false, without a reply, when a write has come between its keys.
func (p *pipeline) readsHere() bool {
	spec, r := p.slow, p.request
	var parts []Part
	var happened []events.Event
	places := make([]int, len(r.Args)-1)
	for i := range places {
		places[i] = i
	}
	bodies := func(run func(engine.Body) bool) {
		for keys := range slices.Chunk(places, readAtOnce) {
			args := r.Args
			if len(keys) < len(places) {
				args = append(args[:1:1], args[1+keys[0]:][:len(keys)]...)
			}
			c := p.add(spec, args, object.SlotOf(args[1]), r.Quorum)
			if !run(reading{c, p.h}) {
				return
			}
			parts, happened = append(parts, Part{Reply: c.Reply, Keys: keys}), append(happened, c.Events...)
		}
	}
	done := p.h.Cluster.Here(bodies)
	if p.used = 0; !done {
		return false
	}
	if len(happened) > 0 {
		p.h.Cluster.Happened(happened)
	}
	p.slow = nil
	p.ended(&r, merged(spec, parts, p.s.Out.Proto), nil)
	return true
}
