package pubsub

import (
	"fmt"
	"strconv"
	"strings"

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
		if wanted&KeyspaceChannel != 0 {
			a.publish(e.Key, "__keyspace@", e.Key.Name, e.Name)
		}
		if wanted&KeyeventChannel != 0 {
			a.publish(e.Key, "__keyevent@", e.Name, e.Key.Name)
		}
		if len(e.Fields) > 0 {
			a.publishFields(e, wanted)
		}
	}
}

// publishFields publishes an event on the subkey channels.
func (a *Announcer) publishFields(e Event, wanted EventClass) {
	key, fields := e.Key.Name, withLengths(e.Fields...)
	if wanted&SubkeyspaceChannel != 0 {
		a.publish(e.Key, "__subkeyspace@", key, e.Name+"|"+fields)
	}
	if wanted&SubkeyeventChannel != 0 {
		a.publish(e.Key, "__subkeyevent@", e.Name, withLengths(key)+"|"+fields)
	}
	if wanted&SubkeyspaceItemChannel != 0 && !strings.Contains(key, "\n") { // the channel would be ambiguous
		for _, field := range e.Fields {
			a.publish(e.Key, "__subkeyspaceitem@", key+"\n"+field, e.Name)
		}
	}
	if wanted&SubkeyspaceEventChannel != 0 {
		a.publish(e.Key, "__subkeyspaceevent@", e.Name+"|"+key, fields)
	}
}

// withLengths joins names, as in "1:a,2:bc".
func withLengths(names ...string) string {
	var b []byte
	for _, name := range names {
		b = fmt.Appendf(b, ",%d:%s", len(name), name)
	}
	return string(b[1:])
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

func (a *Announcer) publish(key object.Key, prefix, about, message string) {
	b := append(make([]byte, 0, len(prefix)+len("255__:")+len(about)+len(message)), prefix...)
	b = append(append(strconv.AppendInt(b, int64(a.Shown(key.DB)), 10), "__:"...), about...)
	a.Publish(key.Slot(), b[:len(b):len(b)], append(b[len(b):], message...))
}
