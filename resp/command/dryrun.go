package command

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine"
)

// longestDryReply stops a dry run whose reply is mostly wasted work.
const longestDryReply = 1 << 20

// newDryHandler returns the Handler of dry runs. Nobody reads its statistics.
func newDryHandler(table *Table) *Handler {
	return &Handler{table: table, Options: Options{LongestReply: longestDryReply, Usage: &keyspace.UsageTracker{}}}
}

// DryRun implements coordinator.DryRunner.
func (h *Handler) DryRun(c *cluster.Command) func(*engine.Access) {
	spec := h.table.Find(c.Args)
	if spec == nil || spec.Run == nil || spec.NoDryRun || !spec.ArityOK(len(c.Args)) {
		return nil
	}
	return func(access *engine.Access) {
		private := &cluster.Command{
			Args: c.Args, FirstKey: c.FirstKey, LastKey: c.LastKey, KeyStep: c.KeyStep, Slot: c.Slot, DB: c.DB,
			Proto: c.Proto, Mode: c.Mode &^ cluster.Paged, AtFirstPrimary: c.AtFirstPrimary, Silent: true,
		}
		call := h.calls.Get().(*Call)
		call.Access, call.Args, call.DB, call.Reply.Proto = access, c.Args, c.DB, c.Proto
		call.Settings, call.spec, call.Handler, call.Command = h.Settings(), spec, h.dry, private
		spec.Run(call)
		*call = Call{}
		h.calls.Put(call)
	}
}
