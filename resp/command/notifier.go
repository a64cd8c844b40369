package command

import (
	"bytes"
	"sync"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Keyspace events are derived by comparing a command's keys before and after it runs; Spec.Notify names them. So
// commands contain no event logic, and nothing is compared while notifications are off.

// run runs the command, and collects its keyspace events if they are enabled.
func (c *Call) run() {
	c.Command.Events = nil // left by an earlier run
	if c.Settings.Events == 0 || c.Command.Silent || c.spec.Notify == nil {
		c.spec.Run(c)
		return
	}
	n := newNotifier(c)
	defer n.release()
	first, last, step := c.spec.Keys(c.Args)
	for i := first; i <= last && first > 0; i += step {
		n.capture(c.Key(i))
	}
	c.spec.Run(c)
	if !bytes.HasPrefix(n.Text(), []byte("-")) {
		c.spec.Notify(n)
	}
}

// emitMiss emits keymiss if a read-only command did not find a key.
func (c *Call) emitMiss(key object.Key) {
	if c.Settings.Events&pubsub.MissEvents != 0 && c.spec.Flags&ReadOnly != 0 {
		c.Command.Events = append(c.Command.Events, pubsub.Event{Class: pubsub.MissEvents, Name: "keymiss", Key: key})
	}
}

// Notifier holds the state of a command's keys before it ran, in argument order, and emits their events.
type Notifier struct {
	*Call
	Keys   []*keyState // a key that is named twice appears twice
	before int         // offset of the reply

	first   keyState
	others  map[object.Key]*keyState
	keysBuf [1]*keyState
}

var notifiers = sync.Pool{New: func() any { return new(Notifier) }}

func newNotifier(c *Call) *Notifier {
	n := notifiers.Get().(*Notifier)
	n.Call, n.Keys, n.before = c, n.keysBuf[:0], len(c.Reply.Buf)
	return n
}

func (n *Notifier) release() {
	*n = Notifier{}
	notifiers.Put(n)
}

// keyState is a key as it was before the command.
type keyState struct {
	Key     object.Key
	Before  *object.Object
	Was     bool // it existed
	Expired bool // it had expired but was not yet deleted
	Lapsed  bool // it was a hash whose fields had all expired but were not yet deleted
	touches int  // effects of its edit so far
	begun   bool // Begin was called for it

	raw  *object.Object // Before, with what had expired
	kind object.Kind    // of the value that Replaced reports as overwritten
}

// capture appends a key's state to Keys.
func (n *Notifier) capture(key object.Key) {
	k := &n.first
	if len(n.Keys) > 0 && key != k.Key {
		if n.others == nil {
			n.others = map[object.Key]*keyState{}
		}
		if k = n.others[key]; k == nil {
			k = new(keyState)
			n.others[key] = k
		}
	}
	n.Keys, k.Key = append(n.Keys, k), key
	raw := n.Access.Raw(k.Key)
	k.raw, k.Before = raw, n.Access.Visible(raw)
	k.Was = k.Before != nil
	k.Expired = raw != nil && !raw.Tombstone() && raw.Expired(n.Access.ExpiryTime())
	k.Lapsed = raw != nil && !raw.Tombstone() && !k.Was && !k.Expired
	if k.Was {
		k.kind = k.Before.Kind()
	}
	k.touches = n.touches(k.Key)
}

func (n *Notifier) touches(key object.Key) int {
	if e := n.Access.Edited(key); e != nil {
		return e.Effects()
	}
	return 0
}

// Exists reports whether key i exists now.
func (n *Notifier) Exists(i int) bool { return n.Access.Object(n.Keys[i].Key) != nil }

// Changed reports whether the command has changed a key.
func (n *Notifier) Changed(i int) bool {
	k := n.Keys[i]
	return n.touches(k.Key) != k.touches || n.Exists(i) != k.Was
}

// Text returns the command's reply.
func (n *Notifier) Text() []byte { return n.Reply.Buf[n.before:] }

// Emit emits an event for key i, preceded by those of Begin.
func (n *Notifier) Emit(i int, class pubsub.EventClass, name string) {
	n.Begin(i)
	n.add(class, name, n.Keys[i].Key)
}

// EmitFields emits an event for the hash at key i. It calls fields only if a channel needs them.
func (n *Notifier) EmitFields(i int, name string, fields func() []string) {
	n.Emit(i, pubsub.HashEvents, name)
	if wanted := n.Settings.Events; wanted&pubsub.HashEvents != 0 && wanted&pubsub.SubkeyChannels != 0 {
		n.Command.Events[len(n.Command.Events)-1].Fields = fields()
	}
}

// EmitExpiredFields emits the event for the expired fields of key i that the command has removed.
func (n *Notifier) EmitExpiredFields(i int) {
	k := n.Keys[i]
	n.EmitFields(i, "hexpired", func() []string {
		return kind.FieldsExpiredBetween(k.raw, n.Access.Raw(k.Key), n.Access.ExpiryTime())
	})
}

// Begin emits, once, the events for a changed key that had expired or is new.
func (n *Notifier) Begin(i int) {
	k := n.Keys[i]
	if k.begun {
		return
	}
	k.begun = true
	if k.Expired {
		n.add(pubsub.ExpiredEvents, "expired", k.Key)
	}
	if k.Lapsed {
		n.EmitExpiredFields(i)
	}
	if k.Lapsed && (n.Exists(i) || n.removed(k)) {
		n.add(pubsub.GenericEvents, "del", k.Key)
	}
	if o := n.Access.Raw(k.Key); !k.Was && (n.Exists(i) || (o != nil && o.Expired(n.Access.ExpiryTime()))) {
		// The key may have been created with a deadline in the past.
		n.add(pubsub.NewKeyEvents, "new", k.Key)
	}
}

func (n *Notifier) add(class pubsub.EventClass, name string, key object.Key) {
	if n.Settings.Events&class != 0 {
		n.Command.Events = append(n.Command.Events, pubsub.Event{Class: class, Name: name, Key: key})
	}
}

// removed reports whether nothing is left of a key, not even an expired value.
func (n *Notifier) removed(k *keyState) bool {
	raw := n.Access.Raw(k.Key)
	return raw == nil || raw.Tombstone()
}

// Emptied emits the events for a key that existed, or had expired, and is now gone.
func (n *Notifier) Emptied(i int) {
	switch k := n.Keys[i]; {
	case k.Was && !n.Exists(i):
		n.Emit(i, pubsub.GenericEvents, "del")
		k.Was = false
	case (k.Expired || k.Lapsed) && n.removed(k):
		n.Begin(i)
	}
}

// Replaced emits the events for a key whose whole value the command has replaced.
func (n *Notifier) Replaced(i int) {
	n.Begin(i)
	k := n.Keys[i]
	o := n.Access.Object(k.Key)
	if o == nil {
		return
	}
	before := k.kind
	k.kind = o.Kind()
	if before == object.None {
		return
	}
	n.add(pubsub.OverwrittenEvents, "overwritten", k.Key)
	if before != k.kind {
		n.add(pubsub.TypeChangedEvents, "type_changed", k.Key)
	}
}

// WithEvents calls run, and then rule to emit its events. It is for keys that the command's Spec does not name.
func (c *Call) WithEvents(keys []object.Key, run func(), rule func(*Notifier)) {
	if c.Settings.Events == 0 || c.Command.Silent {
		run()
		return
	}
	n := newNotifier(c)
	defer n.release()
	for _, key := range keys {
		n.capture(key)
	}
	run()
	rule(n)
}
