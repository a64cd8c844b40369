package command

import (
	"bytes"
	"encoding/binary"
	"time"
)

// StampedReadName is the name of the command that StampedRead implements: one part of an optimistic read.
var StampedReadName = []byte(internalPrefix + "glance")

// Stamp is a digest of some keys' versions, with the age of the latest write to them.
type Stamp struct {
	Digest uint64
	Age    time.Duration
}

// A stamped read replies with an array of the inner command's reply and the stamp.
const (
	stampedReadHead = "*2\r\n"
	stampHead       = "$16\r\n"
	stampSize       = len(stampHead) + 16 + len("\r\n")
)

// StampedRead runs the named command, for which ReadsEachKey must hold, and adds the stamp of its keys. With an empty
// name it returns only the stamp.
//
//	kindred.glance key [key ...] name
func StampedRead(c *Call) {
	args := c.Args[:len(c.Args)-1]
	name := c.Args[len(args):]
	spec := c.Handler.table.Find(name)
	if len(name[0]) > 0 && (spec == nil || !spec.ReadsEachKey()) {
		c.Fail(ErrSyntax)
		return
	}
	s := c.stamp(args)
	c.Reply.Array(2)
	if spec == nil {
		c.Reply.Int(0)
	} else {
		c.Args = args
		spec.Run(c)
		if after := c.stamp(args); after.Digest != s.Digest {
			s.Age = 0 // forces a second round, which will see another digest
		}
	}
	var buf [16]byte
	c.Reply.Bulk(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(buf[:0], s.Digest), uint64(s.Age)))
}

// stamp returns the stamp of a command's keys.
func (c *Call) stamp(args [][]byte) (s Stamp) {
	const prime = 1099511628211
	var newest int64
	for i := 1; i < len(args); i++ {
		s.Digest *= prime
		if o := c.Access.Raw(c.Key(i)); o != nil {
			s.Digest += uint64(o.Context.Digest())
			newest = max(newest, o.Context.Newest().Milliseconds())
		}
	}
	s.Age = time.Duration(max(0, c.Access.Now()-newest)) * time.Millisecond
	return s
}

// CutStamp splits the reply of a stamped read. It fails on an error reply, such as that of an older node.
func CutStamp(reply []byte) (inner []byte, s Stamp, ok bool) {
	reply, ok = bytes.CutPrefix(reply, []byte(stampedReadHead))
	if !ok || len(reply) <= stampSize {
		return nil, Stamp{}, false
	}
	inner, rest := reply[:len(reply)-stampSize], reply[len(reply)-stampSize+len(stampHead):]
	return inner, Stamp{binary.BigEndian.Uint64(rest), time.Duration(binary.BigEndian.Uint64(rest[8:]))}, true
}

// ReadsEachKey reports whether a command is read-only and treats its keys independently, like MGET.
func (s *Spec) ReadsEachKey() bool { return s.Merge != nil && s.Flags&WriteFlag == 0 }
