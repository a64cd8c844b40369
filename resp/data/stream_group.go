package data

import (
	"math"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

const errGroupKey = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use " +
	"the MKSTREAM option to create an empty stream automatically."

// groupOptions are the options of XGROUP CREATE and SETID.
type groupOptions struct {
	makes bool
	read  int64
}

// readOf returns the count of ENTRIESREAD, limited to the entries that were ever added to a stream.
func (g groupOptions) readOf(o *object.Object) int64 {
	return min(g.read, int64(min(kind.HeadOf(o).Added(), math.MaxInt64)))
}

// parseGroup parses the options after the ID. On failure it writes the error reply.
func parseGroup(c *command.Call, creates bool) (o groupOptions, ok bool) {
	o.read = kind.EntriesUnknown
	for i := 5; i < len(c.Args); i++ {
		switch {
		case creates && c.Is(i, "mkstream"):
			o.makes = true
		case c.Is(i, "entriesread") && i+1 < len(c.Args):
			i++
			o.read, ok = c.Int(i)
			if !ok {
				return o, false
			}
			if o.read < kind.EntriesUnknown {
				c.Fail("ERR value for ENTRIESREAD must be positive or -1")
				return o, false
			}
		default:
			c.FailSubcommand()
			return o, false
		}
	}
	return o, true
}

// groupStream is the stream of a subcommand of XGROUP, which must exist. On failure it writes the error reply.
func groupStream(c *command.Call) (o *object.Object, ok bool) {
	o, ok = readForUpdate(c, c.Key(2), object.Stream)
	if ok && o == nil {
		c.Fail(errGroupKey)
		return nil, false
	}
	return o, ok
}

// ofGroup is groupStream for a subcommand whose group must exist.
func ofGroup(c *command.Call) (o *object.Object, ok bool) {
	o, ok = groupStream(c)
	if ok && kind.GroupOf(o, c.Args[3]) == nil {
		noGroup(c, c.Args[2], c.Args[3])
		return nil, false
	}
	return o, ok
}

func noGroup(c *command.Call, key, group []byte) {
	c.Fail("NOGROUP No such consumer group '" + string(group) + "' for key name '" + string(key) + "'")
}

// groupID parses the ID that a group is set to: $, or what parse accepts. On failure it writes the error reply.
func groupID(
	c *command.Call, o *object.Object, parse func([]byte, uint64) (kind.StreamID, bool),
) (kind.StreamID, bool) {
	if string(c.Args[4]) == "$" {
		return kind.HeadOf(o).Last, true
	}
	id, ok := parse(c.Args[4], 0)
	if !ok {
		c.Fail(errStreamID)
	}
	return id, ok
}

// XGROUP CREATE key group id|$ [MKSTREAM] [ENTRIESREAD count]
func xGroupCreate(c *command.Call) {
	options, ok := parseGroup(c, true)
	if !ok {
		return
	}
	key := c.Key(2)
	o, ok := readForUpdate(c, key, object.Stream)
	if !ok {
		return
	}
	switch {
	case o == nil && !options.makes:
		c.Fail(errGroupKey)
		return
	case len(c.Args) > 8: // some option twice
		c.FailSubcommand()
		return
	}
	id, ok := groupID(c, o, parseID)
	if !ok {
		return
	}
	if kind.GroupOf(o, c.Args[3]) != nil {
		c.Fail("BUSYGROUP Consumer Group name already exists")
		return
	}
	e := c.Access.Edit(key)
	kind.MakeStream(e)
	kind.SetGroup(e, c.Args[3], id, options.readOf(o))
	c.Reply.SimpleString("OK")
}

// XGROUP SETID key group id|$ [ENTRIESREAD count]
func xGroupSetID(c *command.Call) {
	options, ok := parseGroup(c, false)
	if !ok {
		return
	}
	o, ok := ofGroup(c)
	if !ok {
		return
	}
	if len(c.Args) > 7 {
		c.FailSubcommand()
		return
	}
	id, ok := groupID(c, o, parseBound)
	if !ok {
		return
	}
	kind.SetGroup(c.Access.Edit(c.Key(2)), c.Args[3], id, options.readOf(o))
	c.Reply.SimpleString("OK")
}

// XGROUP DESTROY key group
func xGroupDestroy(c *command.Call) {
	o, ok := groupStream(c)
	if !ok {
		return
	}
	present := kind.GroupOf(o, c.Args[3]) != nil
	if present {
		kind.DestroyGroup(c.Access.Edit(c.Key(2)), o, c.Args[3])
	}
	replyFlag(c, present)
}

// XGROUP CREATECONSUMER key group consumer
func xGroupCreateConsumer(c *command.Call) {
	o, ok := ofGroup(c)
	if !ok {
		return
	}
	is := kind.ConsumerOf(o, c.Args[3], c.Args[4]) != nil
	if !is {
		noteNewConsumer(c, c.Key(2), o, c.Args[3], c.Args[4], false)
	}
	replyFlag(c, !is)
}

// XGROUP DELCONSUMER key group consumer: the number of its pending entries, which are dropped.
func xGroupDelConsumer(c *command.Call) {
	o, ok := ofGroup(c)
	if !ok {
		return
	}
	pending := int64(0)
	if kind.ConsumerOf(o, c.Args[3], c.Args[4]) != nil {
		pending = kind.RemoveConsumer(c.Access.Edit(c.Key(2)), o, c.Args[3], c.Args[4])
	}
	c.Reply.Int(pending)
}
