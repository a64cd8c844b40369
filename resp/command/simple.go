package command

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// SimpleRun is Spec.Run for the usual arguments, if the command's only key is simple: see txn.SimpleFunc. The Call
// has no Access. If it reports false, its changes and its reply are discarded.
type SimpleRun func(c *Call, o *object.Simple, now int64) bool

// runsSimple reports whether to try RunSimple, which emits no keyspace events.
func (s *Spec) runsSimple(settings *Settings) bool { return s.RunSimple != nil && settings.Events == 0 }

// RunSimple is Run with Spec.RunSimple. It implements coordinator.SimpleRunner.
func (h *Handler) RunSimple(access *engine.SimpleAccess, c *cluster.Command) bool {
	spec := h.table.Find(c.Args)
	if spec == nil || !spec.runsSimple(h.Settings()) || !spec.ArityOK(len(c.Args)) || !fitsInPlace(c.Args) ||
		c.Mode&(cluster.Replay|cluster.NoTouch) != 0 || h.MemoryFull() || h.DiskFull() {
		return false
	}
	call := h.calls.Get().(*Call)
	call.Args, call.DB, call.Reply.Buf, call.Reply.Proto = c.Args, c.DB, c.Reply, c.Proto
	call.spec, call.Handler, call.Command = spec, h, c
	done := call.runSimple(access)
	c.Reply, c.Events = call.Reply.Buf, nil
	*call = Call{}
	h.calls.Put(call)
	return done
}

func (c *Call) runSimple(access *engine.SimpleAccess) bool {
	o := access.Edit()
	if o == nil || !c.spec.RunSimple(c, o, access.Now()) {
		return false
	}
	c.Handler.countUse(c.Key(1), keyUse{write: true, touch: true, absent: access.WasAbsent()}, access.Now())
	return true
}
