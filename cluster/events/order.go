package events

import (
	"sync"

	"github.com/kindredkv/kindred/engine/object"
)

// Event is something that happened to a key.
type Event struct {
	Class Class
	// Name is the event's name, such as "set" or "expired".
	Name string
	Key  object.Key
}

// Order publishes each slot's events in the order in which its commands ran. It is safe for concurrent use.
type Order struct {
	publish func([]Event)

	mu    sync.Mutex // guards slots; not held while publishing
	slots map[object.Slot]*queue
}

// queue holds a slot's unpublished events, in order.
type queue struct {
	entries    []*Entry
	publishing bool // a goroutine is publishing from the head
}

// Entry is the events of one command.
type Entry struct {
	slot    object.Slot
	events  []Event
	settled bool
}

// NewOrder returns an Order that passes events to publish. Calls for one slot do not overlap.
func NewOrder(publish func([]Event)) *Order {
	return &Order{publish: publish, slots: map[object.Slot]*queue{}}
}

// Add queues the events of a command that is running. They are not copied. Settle must follow.
func (o *Order) Add(slot object.Slot, events []Event) *Entry {
	e := &Entry{slot: slot, events: events}
	o.mu.Lock()
	defer o.mu.Unlock()
	q := o.slots[slot]
	if q == nil {
		q = &queue{}
		o.slots[slot] = q
	}
	q.entries = append(q.entries, e)
	return e
}

// Settle records whether the command took effect. Its events are published, or dropped, after all earlier ones.
func (o *Order) Settle(e *Entry, effective bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e.settled = true
	if !effective {
		e.events = nil
	}
	q := o.slots[e.slot]
	if q.publishing {
		return
	}
	q.publishing = true
	for len(q.entries) > 0 && q.entries[0].settled {
		events := q.entries[0].events
		q.entries = q.entries[1:]
		if len(events) > 0 {
			o.mu.Unlock()
			o.publish(events)
			o.mu.Lock()
		}
	}
	q.publishing = false
	if len(q.entries) == 0 {
		delete(o.slots, e.slot)
	}
}
