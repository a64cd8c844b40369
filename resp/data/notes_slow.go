package data

import (
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// slowRules have the name and the key of that event.
var slowRules = map[string]func(r *command.Request, reply string) []events.Event{
	"copy": func(r *command.Request, reply string) []events.Event {
		if reply != ":1" {
			return nil
		}
		to := r.Key(2)
		if o, _ := parseCopy(r.Args); len(o.databases) > 0 {
			to.DB = storedIn(r, o.databases[len(o.databases)-1])
		}
		return []events.Event{{Class: events.New, Name: "new", Key: to}, {Class: events.Generic, Name: "copy_to", Key: to}} // what was there is removed first
	},
	"move": func(r *command.Request, reply string) []events.Event {
		if reply != ":1" {
			return nil
		}
		to := object.Key{DB: storedIn(r, r.Args[2]), Name: string(r.Args[1])}
		return movedEvents(r.Key(1), to, r.Settings().Events)
	},
	"sort": func(r *command.Request, reply string) []events.Event {
		if at := sortTarget(r.Args); at > 0 && made(reply) {
			return []events.Event{{Class: events.List, Name: "sortstore", Key: r.Key(at)}}
		}
		return nil
	},
	"zunionstore": mergedEvent, "zinterstore": mergedEvent, "zdiffstore": mergedEvent,
	"georadius": searchedEvent, "georadiusbymember": searchedEvent,
}

// made reports whether a reply is a number of elements, and not 0.
func made(reply string) bool { return len(reply) > 0 && reply[0] == ':' && reply != ":0" }

// storedIn is the number that the keys of a database are stored under that the client has named.
func storedIn(r *command.Request, name []byte) uint8 {
	db, _ := command.ParseInt(name)
	return r.Databases.Stored(uint8(db))
}

// mergedEvent: with all keys in one slot a single command does it, and notes it.
func mergedEvent(r *command.Request, reply string) []events.Event {
	if keys, _ := command.ParseInt(r.Args[2]); !made(reply) || command.SlotOfAll(r.Args[1], r.Args[3:3+keys]) {
		return nil
	}
	return []events.Event{{Class: events.SortedSet, Name: r.Spec().Name, Key: r.Key(1)}}
}

func searchedEvent(r *command.Request, reply string) []events.Event {
	if at := geoTarget(r.Args); at > 0 && made(reply) && !command.SlotOfAll(r.Args[at], r.Args[1:2]) {
		return []events.Event{{Class: events.SortedSet, Name: "georadiusstore", Key: r.Key(at)}}
	}
	return nil
}
