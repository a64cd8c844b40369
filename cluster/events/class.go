package events

import (
	"fmt"
	"strings"
)

// Class is a set of event types, and of the channels that events are published on.
type Class uint16

// The classes, by the letters of notify-keyspace-events.
const (
	Generic     Class = 1 << iota // g: DEL, EXPIRE, RENAME …
	String                        // $
	List                          // l
	Set                           // s
	Hash                          // h
	SortedSet                     // z
	Stream                        // t
	Module                        // d
	Expired                       // x
	Evicted                       // e
	New                           // n: a key is created
	Missed                        // m: a read of a missing key
	Overwritten                   // o: the value of a key is replaced
	TypeChanged                   // c: by one of another type
	Keyspace                      // K: on the channel of the key
	Keyevent                      // E: on the channel of the event

	letters = "g$lshztdxenmocKE"
	// all is the alias A.
	all = Generic | String | List | Set | Hash | SortedSet | Stream | Module | Expired | Evicted
)

// Parse reads a value of notify-keyspace-events.
func Parse(text string) (c Class, err error) {
	for _, letter := range text {
		i := strings.IndexRune(letters, letter)
		switch {
		case letter == 'A':
			c |= all
		case i < 0:
			return 0, fmt.Errorf("unknown class of events %q", letter)
		default:
			c |= 1 << i
		}
	}
	return c, nil
}

// String formats c as Redis does. Parse is its inverse.
func (c Class) String() string {
	var b strings.Builder
	kinds := c
	if c&all == all {
		b.WriteByte('A')
		kinds &^= all
	}
	for _, letter := range "g$lshzxetdnocKEm" {
		if kinds&(1<<strings.IndexRune(letters, letter)) != 0 {
			b.WriteRune(letter)
		}
	}
	return b.String()
}

// Told returns the classes for which events are generated: c, or none if c selects no channel.
func (c Class) Told() Class {
	if c&(Keyspace|Keyevent) == 0 {
		return 0
	}
	return c
}
