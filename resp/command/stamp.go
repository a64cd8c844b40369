package command

import (
	"bytes"
	"encoding/binary"
	"time"
)

// StampedReadName is the command that Glance runs: a part of an optimistic read.
var StampedReadName = []byte(stepPrefix + "glance")

// Stamp tells whether keys have changed.
type Stamp struct {
	Digest uint64
	Age    time.Duration
}

// A glance replies with an array of what its command has replied, and of the stamp.
const (
	glanceHead = "*2\r\n"
	stampHead  = "$16\r\n"
	stampSize  = len(stampHead) + 16 + len("\r\n")
)

// Glance runs a command that reads each of its keys by itself. With an empty name it runs none.
//
//	kindred.glance key [key ...] name
func Glance(c *Call) {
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
			s.Age = 0 // and the next round finds another digest
		}
	}
	var room [16]byte
	c.Reply.Bulk(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(room[:0], s.Digest), uint64(s.Age)))
}

// stamp is that of the keys of a command.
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

// CutStamp parts the reply of a glance. That of an older node is an error.
func CutStamp(reply []byte) (inner []byte, s Stamp, ok bool) {
	reply, ok = bytes.CutPrefix(reply, []byte(glanceHead))
	if !ok || len(reply) <= stampSize {
		return nil, Stamp{}, false
	}
	inner, rest := reply[:len(reply)-stampSize], reply[len(reply)-stampSize+len(stampHead):]
	return inner, Stamp{binary.BigEndian.Uint64(rest), time.Duration(binary.BigEndian.Uint64(rest[8:]))}, true
}

// ReadsEachKey reports whether a command only reads, each key by itself.
func (s *Spec) ReadsEachKey() bool { return s.Merge != nil && s.Flags&WriteFlag == 0 }
