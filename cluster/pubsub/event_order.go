package pubsub

import (
	"sync"

	"github.com/kindredkv/kindred/engine/object"
)

// The events of notify-keyspace-events are ordered by an [EventOrder] and published by an [Announcer].
//
// The coordinator of a command generates its events, so each is generated once. They are published after the command
// has taken effect, so a subscriber that then reads the key sees the change. Commands on a slot run in sequence but may
// be acknowledged out of order, so a command's events wait for those of the earlier commands on its slot.

// Event is something that happened to a key.
type Event struct {
	Class EventClass
	// Name is the event's name, such as "set" or "expired".
	Name string
	Key  object.Key
	// Fields are those of a hash. They are set only if one of SubkeyChannels is enabled.
	Fields []string
}

// EventOrder publishes each slot's events in the order in which its commands ran. It is safe for concurrent use.
type EventOrder struct {
	publish func([]Event)

	mu    sync.Mutex                  // guards slots and the entries; not held while publishing
	slots map[object.Slot]*EventEntry // the last of each slot's unpublished entries
}

// EventEntry is the events of one command.
type EventEntry struct {
	slot    object.Slot
	settled bool
	blocked bool // the entry before it has yet to be published
	events  []Event
	run     func() // instead of events: see AddFunc
	next    *EventEntry
}

// NewEventOrder returns an EventOrder that passes events to publish. Calls for one slot do not overlap.
func NewEventOrder(publish func([]Event)) *EventOrder {
	return &EventOrder{publish: publish, slots: map[object.Slot]*EventEntry{}}
}

// Add queues the events of a command that is running. They are not copied. Settle must follow.
func (o *EventOrder) Add(slot object.Slot, events []Event) *EventEntry {
	return o.add(&EventEntry{slot: slot, events: events})
}

// AddFunc is Add for a function that publishes messages. All of those are in one order, since a publisher's messages
// keep theirs on any channels.
func (o *EventOrder) AddFunc(run func()) *EventEntry {
	return o.add(&EventEntry{slot: object.Slots, run: run})
}

func (o *EventOrder) add(e *EventEntry) *EventEntry {
	o.mu.Lock()
	defer o.mu.Unlock()
	if last := o.slots[e.slot]; last != nil {
		last.next, e.blocked = e, true
	}
	o.slots[e.slot] = e
	return e
}

// Settle records whether the command took effect. Its events are published, or dropped, after all earlier ones.
func (o *EventOrder) Settle(e *EventEntry, effective bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e.settled = true
	if !effective {
		e.events, e.run = nil, nil
	}
	for ; e.settled && !e.blocked; e = e.next {
		if len(e.events) > 0 {
			o.mu.Unlock()
			o.publish(e.events)
			o.mu.Lock()
		}
		if e.run != nil {
			o.mu.Unlock()
			e.run()
			o.mu.Lock()
		}
		if e.next == nil {
			delete(o.slots, e.slot)
			return
		}
		e.next.blocked = false
	}
}
