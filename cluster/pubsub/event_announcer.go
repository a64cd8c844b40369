package pubsub

import (
	"strconv"

	"github.com/kindredkv/kindred/engine/object"
)

// Announcer publishes keyspace notifications on Redis's channels.
type Announcer struct {
	// Classes returns the enabled classes.
	Classes func() EventClass
	// Shown maps a stored database number to the one that clients use.
	Shown func(db uint8) uint8
	// Publish publishes a message about a key of a slot.
	Publish func(slot object.Slot, channel, message []byte)
}

// Wants reports whether a class is enabled.
func (a *Announcer) Wants(class EventClass) bool { return a.Classes()&class != 0 }

// PublishEvents publishes those of a command's events whose class is enabled.
func (a *Announcer) PublishEvents(list []Event) {
	wanted := a.Classes()
	for _, e := range list {
		if e.Class&wanted == 0 {
			continue
		}
		db := strconv.AppendInt(nil, int64(a.Shown(e.Key.DB)), 10)
		if wanted&KeyspaceChannel != 0 {
			a.publish(e.Key.Slot(), "__keyspace@", db, e.Key.Name, e.Name)
		}
		if wanted&KeyeventChannel != 0 {
			a.publish(e.Key.Slot(), "__keyevent@", db, e.Name, e.Key.Name)
		}
	}
}

// Ended publishes an event for each key that this node has expired or evicted.
func (a *Announcer) Ended(class EventClass, name string, keys []object.Key) {
	if !a.Wants(class) {
		return
	}
	for _, key := range keys {
		a.PublishEvents([]Event{{Class: class, Name: name, Key: key}})
	}
}

func (a *Announcer) publish(slot object.Slot, prefix string, db []byte, about, message string) {
	channel := make([]byte, 0, len(prefix)+len(db)+len("__:")+len(about))
	channel = append(append(append(append(channel, prefix...), db...), "__:"...), about...)
	a.Publish(slot, channel, []byte(message))
}
