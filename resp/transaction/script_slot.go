package transaction

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// The scripts of locks and rate limiters run a few commands on keys of one slot. Such a script is sent to that slot's
// coordinator as an EXEC of one EVAL (exec_slot.go), which takes one round trip and no locks. The coordinator refuses
// it, without effect, if it does anything else or takes long. It then runs as a transaction at the client's node.

// If ACL rules or renames apply to the script, the EVAL has a prefix with its command.Restrictions:
//
//	kindred.restricted user rules renames EVAL …
//
// A coordinator refuses that if its own differ, or if it is too old to know the prefix.
var restricted = []byte("kindred.restricted")

const restrictedArgs = 4

// Limits of a script that runs on the coordinator's event loop.
const (
	maxSlotKeys        = 2 // with more, hot keys are faster as transactions that share their locks and reads
	maxSlotScriptBytes = 4 << 10
	maxSlotArgBytes    = 64 << 10
	maxSlotScriptTime  = time.Millisecond
)

// errNotInSlot is that refusal. Nodes that run no scripts in kindred.exec have the same text.
var errNotInSlot = errors.New("the coordinator does not know a command of the transaction")

// slotHistory is how a script has fared at coordinators. A refusal makes their other commands run again, so a script
// without credit is sent only once in probeInterval calls.
type slotHistory struct {
	calls  atomic.Uint32
	credit atomic.Int32
}

const probeInterval, refusalCost, maxCredit = 128, 8, 32

func historyOf(s *script.Script) *slotHistory {
	if s.Attachment.Load() == nil {
		s.Attachment.CompareAndSwap(nil, &slotHistory{})
	}
	return s.Attachment.Load().(*slotHistory)
}

func (h *slotHistory) sends() bool { return h.credit.Load() > 0 || h.calls.Add(1)%probeInterval == 1 }

// note records an outcome. Concurrent ones may be lost.
func (h *slotHistory) note(ran bool) {
	if ran {
		h.credit.Store(min(h.credit.Load()+1, maxCredit))
	} else {
		h.credit.Store(max(h.credit.Load()-refusalCost, 0))
	}
}

// slotScript is a script on its way to the coordinator.
type slotScript struct {
	cluster.Command
	history *slotHistory
}

// mayLeaveNode reports whether a script's commands need nothing of the client's session and node but what a keyed
// command carries.
func mayLeaveNode(r *command.Request) bool {
	h, s := r.Handler, r.Session
	return r.Spec().IsScript && !h.Cluster.Standalone() && h.Tracker.Untracked(s) && !s.Replay &&
		!h.Cluster.Monitor().Wanted() && !h.MemoryFull() && !h.LacksReplicas(s)
}

// packScript returns a request with its declared keys as kindred.exec, or nil if it is to run here.
func packScript(r *command.Request, keys []object.Key) *slotScript {
	if len(keys) == 0 || len(keys) > maxSlotKeys || !mayLeaveNode(r) || command.SizeOf(r.Args) > maxSlotArgBytes {
		return nil
	}
	slot := keys[0].Slot()
	if slices.ContainsFunc(keys[1:], func(key object.Key) bool { return key.Slot() != slot }) {
		return nil
	}
	s := r.Handler.ScriptCache.Cached(r.Spec(), r.Args[1])
	limits, known := r.Handler.RestrictionsOf(r.Session)
	if s == nil || !known || len(s.Text) > maxSlotScriptBytes || permitted(r, s.Flags) != "" ||
		!r.Handler.Cluster.SupportsTxns(slot) || !historyOf(s).sends() {
		return nil
	}

	name, mode := "eval", cluster.Read|cluster.Atomic|cluster.Write
	if r.Spec().ChangesNothing() {
		name, mode = "eval_ro", mode&^cluster.Write
	}
	var prefix [][]byte
	if !limits.None() {
		prefix = [][]byte{restricted, limits.User, limits.Rules, limits.Renames}
	}
	plan := binary.AppendUvarint([]byte{1}, uint64(len(prefix)+len(r.Args)))
	args := slices.Concat([][]byte{execInSlot, strconv.AppendInt(nil, int64(len(keys)), 10)}, r.Args[3:3+len(keys)],
		[][]byte{plan}, prefix, [][]byte{[]byte(name), []byte(s.Text)}, r.Args[2:])
	c := &slotScript{history: historyOf(s)}
	command.Prepare(&c.Command, r.Handler.Table().Find(args), args, slot)
	c.Mode, c.DB, c.Proto, c.Quorum, c.Known = mode, keys[0].DB, r.Reply.Proto, r.Quorum, keys
	r.Handler.ApplySession(&c.Command, r.Spec(), r.Session)
	return c
}

// outcome returns the script's reply, which counts unless there is an Err. It reports false after a refusal.
func (c *slotScript) outcome() (reply []byte, ran bool) {
	ran = c.Err == nil || c.Err.Error() != errNotInSlot.Error()
	if c.Err == nil {
		reply, ran = bytes.CutPrefix(c.Reply, []byte("*1\r\n")) // an EXEC may be refused as a whole
	}
	c.history.note(ran)
	return reply, ran
}

// runsInSlot reports whether kindred.exec can run a command.
func runsInSlot(spec *command.Spec, args [][]byte) bool {
	return spec.Run != nil && spec.ArityOK(len(args)) && (spec.NeedsMayWait == nil || !spec.NeedsMayWait(args))
}

// unpackScript returns the EVAL in a command of kindred.exec and the account to run it with. That is nil if the command
// is something else, or cannot run here.
func unpackScript(h *command.Handler, args [][]byte) (*command.Spec, [][]byte, *acl.Account) {
	var limits command.Restrictions
	if len(args) > restrictedArgs && bytes.Equal(args[0], restricted) {
		limits, args = command.Restrictions{User: args[1], Rules: args[2], Renames: args[3]}, args[restrictedArgs:]
	}
	spec := h.Table().Find(args)
	if spec == nil || (spec.Name != "eval" && spec.Name != "eval_ro") {
		return nil, nil, nil
	}
	return spec, args, h.AccountWith(limits)
}

// AbortIfNotInSlot ends a script at its coordinator, and reports true, if only the client's node can run one of its
// commands or log its denial.
func (s *Txn) AbortIfNotInSlot(spec *command.Spec, args [][]byte) bool {
	refuses := s.inSlot &&
		(spec == nil || (!runsInSlot(spec, args) && spec.Name != "time") || !s.h.Allows(s.session, spec, args))
	if refuses {
		s.Abort(errNotInSlot)
	}
	return refuses
}

// evalInSlot runs an EVAL of kindred.exec, or refuses.
func (s *Txn) evalInSlot(c *command.Call, spec *command.Spec, args [][]byte) {
	began := s.h.Now()
	s.scripting, s.interruptible, s.inSlot = &scripting{began: began}, true, true
	s.scripting.seeds.Seed(rand.Uint64(), 0)
	if !s.h.MemoryFull() && !s.h.DiskFull() {
		s.Do(&c.Reply, spec, args)
		if s.Access.Stopped() {
			return
		}
		if s.Access.Refused() == nil && len(s.missed) == 0 && s.h.Now().Sub(began) <= maxSlotScriptTime {
			s.h.Stats.AddCalls(s.scripting.calls...)
			return
		}
	}
	s.Abort(errNotInSlot)
}
