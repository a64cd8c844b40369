package pubsub

import (
	"fmt"
	"strings"
)

// EventClass is a set of event types, and of the channels that events are published on.
type EventClass uint32

// The classes, by the letters of notify-keyspace-events.
const (
	GenericEvents           EventClass = 1 << iota // g: DEL, EXPIRE, RENAME …
	StringEvents                                   // $
	ListEvents                                     // l
	SetEvents                                      // s
	HashEvents                                     // h
	SortedSetEvents                                // z
	StreamEvents                                   // t
	ModuleEvents                                   // d
	ExpiredEvents                                  // x
	EvictedEvents                                  // e
	NewKeyEvents                                   // n: a key is created
	MissEvents                                     // m: a read of a missing key
	OverwrittenEvents                              // o: the value of a key is replaced
	TypeChangedEvents                              // c: by one of another type
	KeyspaceChannel                                // K: on the channel of the key
	KeyeventChannel                                // E: on the channel of the event
	SubkeyspaceChannel                             // S: with the fields, on the channel of the key
	SubkeyeventChannel                             // T: with the fields, on the channel of the event
	SubkeyspaceItemChannel                         // I: on the channel of each field
	SubkeyspaceEventChannel                        // V: on the channel of the event and the key

	// SubkeyChannels name the fields of a hash.
	SubkeyChannels = SubkeyspaceChannel | SubkeyeventChannel | SubkeyspaceItemChannel | SubkeyspaceEventChannel

	eventLetters = "g$lshztdxenmocKESTIV"
	// otherTypes are the classes of arrays, compressed bitmaps, path hashes and rate limits. No key has such a type.
	otherTypes = "abpr"
	// allEvents is the alias A.
	allEvents = GenericEvents | StringEvents | ListEvents | SetEvents | HashEvents | SortedSetEvents | StreamEvents |
		ModuleEvents | ExpiredEvents | EvictedEvents
)

// ParseEventClass reads a value of notify-keyspace-events.
func ParseEventClass(text string) (c EventClass, err error) {
	for _, letter := range text {
		i := strings.IndexRune(eventLetters, letter)
		switch {
		case letter == 'A':
			c |= allEvents
		case strings.ContainsRune(otherTypes, letter):
		case i < 0:
			return 0, fmt.Errorf("unknown class of events %q", letter)
		default:
			c |= 1 << i
		}
	}
	return c, nil
}

// String formats c as Redis does. Parse is its inverse.
func (c EventClass) String() string {
	var b strings.Builder
	kinds := c
	if c&allEvents == allEvents {
		b.WriteByte('A')
		kinds &^= allEvents
	}
	for _, letter := range "g$lshzxetdnocKEmSTIV" {
		if kinds&(1<<strings.IndexRune(eventLetters, letter)) != 0 {
			b.WriteRune(letter)
		}
	}
	return b.String()
}

// Enabled returns the classes for which events are generated: c, or none if c selects no channel.
func (c EventClass) Enabled() EventClass {
	if c&(KeyspaceChannel|KeyeventChannel|SubkeyChannels) == 0 {
		return 0
	}
	return c
}
