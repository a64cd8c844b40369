package command

import (
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/engine/object"
)

// What a command did to its keys is found out from what they were and what they are, and by the rule of its row that
// gives it its names. So commands themselves know nothing of events, and where nobody wants them nothing is looked at.

// run runs the command, and notes its events where they are wanted.
func (c *Call) run() {
	c.Command.Events = nil // of an earlier run
	if c.Settings.Events == 0 || c.Command.Silent {
		c.spec.Run(c)
		return
	}
	if c.spec.Notes == nil {
		c.spec.Run(c)
		return
	}
	n := Notes{Call: c}
	first, last, step := c.spec.Keys(c.Args)
	for i := first; i <= last && first > 0; i += step {
		n.Keys = append(n.Keys, n.look(c.Key(i)))
	}
	n.before = len(c.Reply.Buf)
	c.spec.Run(c)
	if reply := c.Reply.Buf[n.before:]; len(reply) > 0 && reply[0] == '-' {
		return
	}
	c.spec.Notes(&n)
}

// noteMiss notes that a command which only reads has looked for a key in vain.
func (c *Call) noteMiss(key object.Key) {
	if c.Settings.Events&events.Missed != 0 && c.spec.Flags&ReadOnly != 0 {
		c.Command.Events = append(c.Command.Events, events.Event{Class: events.Missed, Name: "keymiss", Key: key})
	}
}

// Notes are what is known of a command's keys, in the order of its arguments.
type Notes struct {
	*Call
	Keys   []*notedKey // a key that is named twice is there twice
	places map[object.Key]*notedKey
	before int // where the reply begins
}

// notedKey is a key as it was before the command.
type notedKey struct {
	Key     object.Key
	Before  *object.Object
	Was     bool // it was there
	Expired bool // it had expired, and nobody had removed it yet
	Lapsed  bool // it was a hash whose fields had all expired, and nobody had removed them yet
	touches int  // of its edit
	told    bool // something was told of it

	kind object.Kind // of the value that Replaced reports as overwritten
}

func (n *Notes) look(key object.Key) *notedKey {
	k := n.places[key]
	if k != nil {
		return k
	}
	k = &notedKey{Key: key}
	if n.places == nil {
		n.places = map[object.Key]*notedKey{}
	}
	n.places[key] = k
	raw := n.Access.Raw(k.Key)
	k.Before = n.Access.Shown(raw)
	k.Was = k.Before != nil
	k.Expired = raw != nil && !raw.Tombstone() && raw.Expired(n.Access.ExpiryTime())
	k.Lapsed = raw != nil && !raw.Tombstone() && !k.Was && !k.Expired
	if k.Was {
		k.kind = k.Before.Kind()
	}
	k.touches = n.touches(k.Key)
	return k
}

func (n *Notes) touches(key object.Key) int {
	if e := n.Access.Edited(key); e != nil {
		return e.Effects()
	}
	return 0
}

// There reports whether a key is there now.
func (n *Notes) There(i int) bool { return n.Access.Object(n.Keys[i].Key) != nil }

// Changed reports whether the command has changed a key.
func (n *Notes) Changed(i int) bool {
	k := n.Keys[i]
	return n.touches(k.Key) != k.touches || n.There(i) != k.Was
}

// Text is what the command has answered.
func (n *Notes) Text() []byte { return n.Reply.Buf[n.before:] }

// Tell notes an event of a key, and first that it had expired, or is new.
func (n *Notes) Tell(i int, class events.Class, name string) {
	n.Begin(i)
	n.add(class, name, n.Keys[i].Key)
}

// Begin notes that a key which the command has changed had expired, or is new.
func (n *Notes) Begin(i int) {
	k := n.Keys[i]
	if k.told {
		return
	}
	k.told = true
	if k.Expired {
		n.add(events.Expired, "expired", k.Key)
	}
	if k.Lapsed {
		n.add(events.Hash, "hexpired", k.Key)
	}
	if k.Lapsed && (n.There(i) || n.removed(k)) {
		n.add(events.Generic, "del", k.Key)
	}
	if o := n.Access.Raw(k.Key); !k.Was && (n.There(i) || o != nil && o.Expired(n.Access.ExpiryTime())) {
		// It may have been made with a deadline that has passed.
		n.add(events.New, "new", k.Key)
	}
}

func (n *Notes) add(class events.Class, name string, key object.Key) {
	if n.Settings.Events&class != 0 {
		n.Command.Events = append(n.Command.Events, events.Event{Class: class, Name: name, Key: key})
	}
}

// removed reports whether nothing is left of a key, not even an expired value.
func (n *Notes) removed(k *notedKey) bool {
	raw := n.Access.Raw(k.Key)
	return raw == nil || raw.Tombstone()
}

// Emptied notes that a key is gone that was there, or that had expired.
func (n *Notes) Emptied(i int) {
	switch k := n.Keys[i]; {
	case k.Was && !n.There(i):
		n.Tell(i, events.Generic, "del")
		k.Was = false
	case (k.Expired || k.Lapsed) && n.removed(k):
		n.Begin(i)
	}
}

// Replaced notes that the command has replaced the whole value of a key, if it had one.
func (n *Notes) Replaced(i int) {
	n.Begin(i)
	k := n.Keys[i]
	o := n.Access.Object(k.Key)
	if o == nil {
		return
	}
	before := k.kind
	if k.kind = o.Kind(); before == object.None {
		return
	}
	n.add(events.Overwritten, "overwritten", k.Key)
	if before != k.kind {
		n.add(events.TypeChanged, "type_changed", k.Key)
	}
}

// Noting calls run, and then a rule that notes its events. It is for keys that the command's row does not name.
func (c *Call) Noting(keys []object.Key, run func(), rule func(*Notes)) {
	if c.Settings.Events == 0 || c.Command.Silent {
		run()
		return
	}
	n := Notes{Call: c}
	for _, key := range keys {
		n.Keys = append(n.Keys, n.look(key))
	}
	run()
	rule(&n)
}
