package data

import (
	"errors"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

const (
	ErrNoSketch     = "WRONGTYPE Key is not a valid HyperLogLog string value."
	ErrBrokenSketch = "INVALIDOBJ Corrupted HLL object detected"
)

// HyperloglogSpecs returns the commands on HyperLogLogs, which are strings as in Redis.
func HyperloglogSpecs() []command.Spec {
	specs := []command.Spec{
		{
			Name: "pfadd", Usage: "<key> [<element> ...]",
			Arity: -2, Flags: command.WriteFlag | command.DenyOOM | command.Fast, FirstKey: 1, LastKey: 1, KeyStep: 1,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert}, Complexity: "O(1) to add every element",
			Mode: repeatable, Run: pfAdd,
			Summary: "Adds elements to a HyperLogLog. Creates the key if it doesn't exist.",
		},
		{
			Name: "pfcount", InPlace: true, Usage: "<key> ...",
			Arity: -2, Flags: command.ReadOnly, FirstKey: 1, LastKey: -1, KeyStep: 1,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyAccess},
			Complexity: "O(N) where N is the number of keys", Mode: reads, Run: pfCount,
			Summary: "Returns the approximate number of distinct elements in the union of HyperLogLogs.",
		},
		{
			Name: "pfmerge", Usage: "<destkey> [<sourcekey> ...]",
			Arity: -2, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 1, LastKey: -1, KeyStep: 1,
			KeyFlags: []command.KeyFlags{
				command.KeyRW | command.KeyAccess | command.KeyInsert, command.KeyRO | command.KeyAccess,
			}, Complexity: "O(N) where N is the number of keys",
			Mode: repeatable, Run: pfMerge,
			Summary: "Merges HyperLogLogs into one. Creates the key if it doesn't exist.",
		},
		{
			Name: "pfdebug", Usage: "<subcommand> <key>",
			Arity: 3, Flags: command.WriteFlag | command.DenyOOM | command.Admin, FirstKey: 2, LastKey: 2, KeyStep: 1,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyAccess},
			Complexity: "O(N) with the size of the value", Mode: repeatable, Run: pfDebug,
			Summary: "Shows the registers or the encoding of a HyperLogLog, or changes the encoding.",
		},
		{
			Name: "pfselftest", Arity: 1, Flags: command.Admin, Complexity: "O(1)", MayWait: pfSelfTest,
			Summary: "Tests the accuracy of HyperLogLogs.",
		},
	}
	for i := range specs {
		specs[i].Category |= command.CatHyperLogLog
		specs[i].Group, specs[i].Since = "hyperloglog", "2.8.9"
	}
	return specs
}

// sketchError returns the error reply for an invalid sketch.
func sketchError(err error) string {
	if errors.Is(err, kind.ErrCorruptHLL) {
		return ErrBrokenSketch
	}
	return ErrNoSketch
}

// PFADD key [element ...]
//
// As with SADD, an element that was already counted is written again, so that it wins over a concurrent deletion.
func pfAdd(c *command.Call) {
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	before, elements, changed := touches(c, key), c.Args[2:], 0
	header := kind.DenseSketchHeader(o)
	if header != nil && len(elements) > 0 && len(elements) <= maxPatchedElements && !c.Access.Shared(key) {
		changed = kind.AddToDenseSketch(c.Access.Edit(key), header, elements)
	} else if changed, ok = rewriteSketch(c, o, elements); !ok {
		return
	}
	if changed == 0 {
		markRedundant(c, key, before)
	}
	countChanges(c, key, changed)
	replyFlag(c, changed > 0)
}

// maxPatchedElements is the number of elements up to which a patch of a dense sketch is cheaper than a new value.
const maxPatchedElements = 8

// rewriteSketch is PFADD that writes the whole value. On failure it writes the error reply.
func rewriteSketch(c *command.Call, o *object.Object, elements [][]byte) (changed int, ok bool) {
	text := kind.NewHLL()
	if o != nil {
		text = kind.SketchText(o)
	}
	text, changed, err := kind.HLLAdd(text, elements)
	if err != nil {
		c.Fail(sketchError(err))
		return 0, false
	}
	if o == nil {
		changed++ // creating the key
	}
	if changed > 0 || len(elements) > 0 {
		kind.Set(c.Access.Edit(c.Key(1)), text, true)
	}
	return changed, true
}

// sketches returns the sketches of the existing keys from argument i on. On failure it writes the error reply.
func sketches(c *command.Call, i int) (texts [][]byte, ok bool) {
	for ; i < len(c.Args); i++ {
		o, ok := readString(c, c.Key(i))
		if !ok {
			return nil, false
		}
		if o == nil {
			continue
		}
		text := kind.SketchText(o)
		if i+1 < len(c.Args) { // the merge validates the last one
			if err := kind.ValidateHLL(text); err != nil {
				c.Fail(sketchError(err))
				return nil, false
			}
		}
		texts = append(texts, text)
	}
	return texts, true
}

// PFCOUNT key [key ...] in one slot.
func pfCount(c *command.Call) {
	texts, ok := sketches(c, 1)
	if !ok {
		return
	}
	n, err := kind.HLLCount(texts...)
	if err != nil {
		c.Fail(sketchError(err))
		return
	}
	c.Reply.Int(n)
}

// PFMERGE destkey [sourcekey ...] in one slot.
func pfMerge(c *command.Call) {
	if texts, ok := sketches(c, 1); ok {
		mergeSketches(c, c.Key(1), texts)
	}
}

// mergeSketches sets a key to the union of sketches, which include its own.
func mergeSketches(c *command.Call, key object.Key, texts [][]byte) {
	joined, err := kind.HLLJoin(texts...)
	if err != nil {
		c.Fail(sketchError(err))
		return
	}
	kind.Set(c.Access.Edit(key), joined, true)
	c.Reply.SimpleString("OK")
}

// kindred.count key sketch: PFMERGE of a key and a sketch.
func storeSketch(c *command.Call) {
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	texts := [][]byte{c.Args[2]}
	if o != nil {
		texts = append(texts, kind.SketchText(o))
	}
	mergeSketches(c, key, texts)
}

// PFDEBUG GETREG | DECODE | ENCODING | TODENSE key. Unlike Redis's GETREG this one leaves the encoding as it is.
func pfDebug(c *command.Call) {
	key := c.Key(2)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	if o == nil {
		c.Fail("ERR The specified key does not exist")
		return
	}
	text := kind.SketchText(o)
	ranks, err := kind.HLLRanks(text)
	isDense := err == nil && kind.IsDenseHLL(text)
	switch {
	case err != nil:
		c.Fail(sketchError(err))
	case c.Is(1, "getreg"):
		c.Reply.Array(len(ranks))
		for _, rank := range ranks {
			c.Reply.Int(int64(rank))
		}
	case c.Is(1, "decode") && isDense:
		c.Fail("ERR HLL encoding is not sparse")
	case c.Is(1, "decode"):
		c.Reply.BulkString(kind.HLLRuns(text))
	case c.Is(1, "encoding") && isDense:
		c.Reply.SimpleString("dense")
	case c.Is(1, "encoding"):
		c.Reply.SimpleString("sparse")
	case c.Is(1, "todense"):
		if !isDense {
			text, _ = kind.DenseHLL(text) // HLLRanks has read it without an error
			reencode(c, key, o, text)
		}
		replyFlag(c, !isDense)
	default:
		c.Fail("ERR Unknown PFDEBUG subcommand '" + command.Quoted(c.Args[1]) + "'")
	}
}

// reencode replaces a sketch by another encoding of the same registers. As in Redis, WATCH and caches ignore that.
func reencode(c *command.Call, key object.Key, o *object.Object, text []byte) {
	if o.Text() != nil { // a string that is stored in blocks can only be replaced as a whole
		kind.Set(c.Access.Edit(key), text, true)
		return
	}
	// kind.Set would clear the key, which WATCH always notices.
	before, deadline, e := touches(c, key), o.Deadline(), c.Access.Edit(key)
	e.Put(object.ValueCell, text)
	if deadline != object.NoDeadline {
		e.SetDeadline(deadline)
	}
	e.MarkUnwatched(before)
}

// PFSELFTEST
func pfSelfTest(r *command.Request) {
	if err := kind.CheckHLL(); err != nil {
		r.Fail("TESTFAILED " + err.Error())
		return
	}
	r.OK()
}
