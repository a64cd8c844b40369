package data

import (
	"bytes"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// comparison is a condition on the value of a string: IFEQ, IFNE, IFDEQ or IFDNE. The zero value is no condition.
//
// It is checked against the value that the coordinator shows. Like NX it excludes other writers for as long as one node
// coordinates the key.
type comparison uint8

const (
	noComparison comparison = iota
	ifEqual
	ifNotEqual
	ifDigestEqual
	ifDigestNotEqual
)

// digestLength is the length of a digest in hexadecimal digits.
const digestLength = 16

// comparisonOf parses a comparison option. It returns noComparison for any other word.
func comparisonOf(arg []byte) comparison {
	switch {
	case command.EqualFold(arg, "ifeq"):
		return ifEqual
	case command.EqualFold(arg, "ifne"):
		return ifNotEqual
	case command.EqualFold(arg, "ifdeq"):
		return ifDigestEqual
	case command.EqualFold(arg, "ifdne"):
		return ifDigestNotEqual
	default:
		return noComparison
	}
}

// holds compares a string, nil for a missing key, with an operand. On failure it writes the error reply.
func (k comparison) holds(c *command.Call, o *object.Object, operand []byte) (met, ok bool) {
	equal := false
	switch {
	case k == noComparison:
		return true, true
	case o == nil:
	case k == ifEqual || k == ifNotEqual:
		equal = kind.Length(o) == len(operand) && bytes.Equal(kind.Value(o), operand)
	case len(operand) != digestLength:
		c.Fail("ERR must be exactly 16 hexadecimal characters")
		return false, false
	default:
		equal = command.EqualFold(operand, digestOf(o))
	}
	return equal == (k == ifEqual || k == ifDigestEqual), true
}

// digestOf is the 64-bit XXH3 hash of a string in lower-case hexadecimal, which clients may compute themselves.
func digestOf(o *object.Object) string {
	hash := xxh3.New()
	for _, piece := range kind.Pieces(o, 0, kind.Length(o)) {
		_, _ = hash.Write(piece) // it never fails
	}
	return fmt.Sprintf("%0*x", digestLength, hash.Sum64())
}

// DIGEST key
func digest(c *command.Call) {
	switch o, ok := readString(c, c.Key(1)); {
	case !ok:
	case o == nil:
		c.Reply.Null()
	default:
		c.Reply.BulkString(digestOf(o))
	}
}

// DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]. Without a condition it removes a key of any type.
func delEx(c *command.Call) {
	if len(c.Args) != 2 && len(c.Args) != 4 {
		c.Fail(command.WrongArity(c.Spec()))
		return
	}
	switch o := c.Access.Object(c.Key(1)); {
	case o == nil || len(c.Args) == 2:
		deleteIf(c, o, noComparison, nil)
	case o.Kind() != object.String:
		c.Fail("ERR Key should be of string type if conditions are specified")
	case comparisonOf(c.Args[2]) == noComparison:
		c.Fail("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	case isString(c, o):
		deleteIf(c, o, comparisonOf(c.Args[2]), c.Args[3])
	}
}

// delExKeyFlags: with a condition DELEX looks at the value.
func delExKeyFlags(args [][]byte) command.KeyFlags {
	if len(args) > 2 && comparisonOf(args[2]) != noComparison {
		return command.KeyRW | command.KeyDelete
	}
	return command.KeyRM | command.KeyDelete
}

// DELIFEQ key value
func delIfEq(c *command.Call) {
	if o, ok := changeString(c, c.Key(1)); ok {
		deleteIf(c, o, ifEqual, c.Args[2])
	}
}

// deleteIf removes the command's key, which is o, if the comparison holds, and replies whether it did.
func deleteIf(c *command.Call, o *object.Object, k comparison, operand []byte) {
	met, ok := k.holds(c, o, operand)
	if !ok {
		return
	}
	if met && o != nil {
		kind.Clear(c.Access.Edit(c.Key(1)))
	}
	replyFlag(c, met && o != nil)
}
