package events

import (
	"strconv"

	"github.com/kindredkv/kindred/engine/object"
)

// Announcer tells what happens to keys, on the channels of Redis.
type Announcer struct {
	// Classes are those that anybody is to be told of.
	Classes func() Class
	// Shown is the database, as clients know it, whose keys are stored under a number.
	Shown func(db uint8) uint8
	// Publish publishes a message about a key of a slot.
	Publish func(slot object.Slot, channel, message []byte)
}

// Wants reports whether events of a class are told.
func (a *Announcer) Wants(class Class) bool { return a.Classes()&class != 0 }

// Happened tells what a command did to keys, as far as anybody wants to be told.
func (a *Announcer) Happened(list []Event) {
	wanted := a.Classes()
	for _, e := range list {
		if e.Class&wanted == 0 {
			continue
		}
		db := strconv.AppendInt(nil, int64(a.Shown(e.Key.DB)), 10)
		if wanted&Keyspace != 0 {
			a.tell(e.Key.Slot(), "__keyspace@", db, e.Key.Name, e.Name)
		}
		if wanted&Keyevent != 0 {
			a.tell(e.Key.Slot(), "__keyevent@", db, e.Name, e.Key.Name)
		}
	}
}

// Ended tells of the end of keys that this node has removed by itself.
func (a *Announcer) Ended(class Class, name string, keys []object.Key) {
	if !a.Wants(class) {
		return
	}
	for _, key := range keys {
		a.Happened([]Event{{Class: class, Name: name, Key: key}})
	}
}

func (a *Announcer) tell(slot object.Slot, prefix string, db []byte, about, message string) {
	channel := make([]byte, 0, len(prefix)+len(db)+len("__:")+len(about))
	channel = append(append(append(append(channel, prefix...), db...), "__:"...), about...)
	a.Publish(slot, channel, []byte(message))
}
