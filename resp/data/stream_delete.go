package data

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// Per-ID reply codes of XDELEX and XACKDEL.
const (
	entryMissing    = -1 // not in the stream; for XACKDEL, not pending
	entryDeleted    = 1
	entryReferenced = 2 // kept, because a group still needs it
)

// referencePolicyUsage is the syntax of a kind.ReferencePolicy.
const referencePolicyUsage = "[KEEPREF|DELREF|ACKED]"

// referencePolicyOf parses a policy option.
func referencePolicyOf(arg []byte) (policy kind.ReferencePolicy, ok bool) {
	switch {
	case command.EqualFold(arg, "keepref"):
		return kind.KeepReferences, true
	case command.EqualFold(arg, "delref"):
		return kind.DeleteReferences, true
	case command.EqualFold(arg, "acked"):
		return kind.OnlyAcknowledged, true
	default:
		return kind.KeepReferences, false
	}
}

// parseDeletion reads [KEEPREF | DELREF | ACKED] IDS numids id [id ...], in any order.
func parseDeletion(args [][]byte) (policy kind.ReferencePolicy, ids [][]byte, failure string) {
	chosen := false
	for len(args) > 0 {
		named, isPolicy := referencePolicyOf(args[0])
		switch {
		case isPolicy && !chosen:
			policy, chosen, args = named, true, args[1:]
		case command.EqualFold(args[0], "ids") && len(args) > 1:
			n, ok := wire.ParseInt(args[1])
			if !ok || n < 1 {
				return policy, nil, "ERR Number of IDs must be a positive integer"
			}
			if n > int64(len(args)-2) {
				return policy, nil, "ERR The `numids` parameter must match the number of arguments"
			}
			ids, args = args[2:2+n], args[2+n:]
		default:
			return policy, nil, command.ErrSyntax
		}
	}
	if ids == nil {
		return policy, nil, "ERR IDS option is required"
	}
	return policy, ids, ""
}

// parseIDs parses arguments as IDs. On failure it writes the error reply.
func parseIDs(c *command.Call, args [][]byte) (ids []kind.StreamID, ok bool) {
	ids = make([]kind.StreamID, len(args))
	for i, arg := range args {
		ids[i], ok = parseID(arg, 0)
		if !ok {
			c.Fail(errStreamID)
			return nil, false
		}
	}
	return ids, true
}

// deletion is a call of XDELEX or XACKDEL.
type deletion struct {
	stream     *object.Object
	references *kind.References
	policy     kind.ReferencePolicy
	ids        []kind.StreamID
}

// beginDeletion reads the stream and parses the options from argument i on. exists reports whether there can be
// anything to delete. If ok is false, the reply has been written.
func beginDeletion(c *command.Call, i int, exists func(*object.Object) bool) (d deletion, ok bool) {
	d.stream, ok = readForUpdate(c, c.Key(1), object.Stream)
	if !ok {
		return d, false
	}
	policy, args, failure := parseDeletion(c.Args[i:])
	if failure != "" {
		c.Fail(failure)
		return d, false
	}
	if !exists(d.stream) {
		c.Reply.Array(len(args))
		for range args {
			c.Reply.Int(entryMissing)
		}
		return d, false
	}
	d.policy, d.references = policy, kind.ReferencesOf(d.stream)
	d.ids, ok = parseIDs(c, args)
	return d, ok
}

// needed reports whether the policy keeps an entry for the sake of a group. It does not count that the entry is pending
// in the group that acknowledges it, nil for none.
func (d *deletion) needed(id kind.StreamID, acknowledging []byte) bool {
	return d.policy == kind.OnlyAcknowledged && (d.references.Unread(id) || d.references.Pending(id, acknowledging))
}

// XDELEX key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]
func xDelEx(c *command.Call) {
	d, ok := beginDeletion(c, 2, func(o *object.Object) bool { return o != nil })
	if !ok {
		return
	}
	key, deleted := c.Key(1), false
	before := touches(c, key)
	c.Reply.Array(len(d.ids))
	for _, id := range d.ids {
		if d.needed(id, nil) {
			c.Reply.Int(entryReferenced)
			continue
		}
		outcome := int64(entryMissing)
		if deleteEntry(c, d.stream, id) {
			outcome, deleted = entryDeleted, true
			countChanges(c, key, 1)
		}
		c.Reply.Int(outcome)
	}
	if d.policy == kind.DeleteReferences {
		d.references.Drop(func() *object.Edit { return c.Access.Edit(key) }, d.ids)
	}
	if deleted {
		kind.EndRemovals(c.Access.Edit(key))
	} else {
		markUnwatched(c, key, before)
	}
}

// deleteEntry removes an entry of the command's stream, which was o, and reports whether it was still there.
func deleteEntry(c *command.Call, o *object.Object, id kind.StreamID) bool {
	return kind.HasEntry(o, id) && kind.RemoveEntry(c.Access.Edit(c.Key(1)), id) // an edit must not be empty
}

// XACKDEL key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]
func xAckDel(c *command.Call) {
	key, group := c.Key(1), append([]byte{}, c.Args[2]...) // not nil, even if empty
	d, ok := beginDeletion(c, 3, func(o *object.Object) bool { return kind.GroupOf(o, group) != nil })
	if !ok {
		return
	}
	var acknowledged, doomed []kind.StreamID
	seen := make(map[kind.StreamID]bool, len(d.ids))
	c.Reply.Array(len(d.ids))
	for _, id := range d.ids {
		switch {
		case seen[id] || kind.PendingOf(d.stream, group, id) == nil:
			c.Reply.Int(entryMissing)
		case d.needed(id, group):
			acknowledged = append(acknowledged, id)
			c.Reply.Int(entryReferenced)
		default:
			acknowledged, doomed = append(acknowledged, id), append(doomed, id)
			c.Reply.Int(entryDeleted)
		}
		seen[id] = true
	}
	if len(acknowledged) == 0 {
		return
	}
	before := touches(c, key)
	e := c.Access.Edit(key)
	e.Count(len(acknowledged))
	if d.policy == kind.DeleteReferences {
		d.references.Drop(func() *object.Edit { return e }, acknowledged)
	} else {
		kind.RemovePending(e, group, acknowledged...)
	}
	doomed = slices.DeleteFunc(doomed, func(id kind.StreamID) bool { return !kind.HasEntry(d.stream, id) })
	for _, id := range doomed {
		kind.RemoveEntry(e, id)
	}
	if len(doomed) > 0 {
		kind.EndRemovals(e)
	} else {
		e.MarkUnwatched(before)
	}
}

// noteDeletedEntries is for commands that may change a stream's groups without deleting an entry.
func noteDeletedEntries(n *command.Notifier) {
	if k := n.Keys[0]; kind.StreamLength(n.Access.Object(k.Key)) < kind.StreamLength(k.Before) {
		n.Emit(0, pubsub.StreamEvents, "xdel")
	}
}
