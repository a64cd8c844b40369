package replication

import (
	"cmp"
	"context"
	"errors"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// Replay is Do for the commands of an append-only file that the node of h loads. They may be renamed, and the file of a
// Redis Cluster node also has those that manage slots.
func (a *Applier) Replay(ctx context.Context, h *pipeline.Handler, u *Unit) error {
	u.canonicalize(h.Handler)
	parts := classify(a.o.Table, nil, u.Commands)
	u.Commands = parts.data
	if parts.flushes {
		return a.flushSlots(ctx, h, nil, u)
	}
	return a.Do(u)
}

// flushSlots applies a unit that empties some of a master's own slots, command by command and after all earlier units.
func (a *Applier) flushSlots(ctx context.Context, h *pipeline.Handler, own slotRanges, u *Unit) error {
	if err := a.Wait(); err != nil {
		return err
	}
	conn := a.o.Conns[0] // it is idle
	for current, args := range u.each {
		if slots, ok := flushedSlots(own, args); ok {
			flush := sweep{h: h, conn: conn, slots: slots}
			if command.EqualFold(args[0], "flushdb") { // a Valkey cluster may have several databases
				flush.db = &current
			}
			if err := flush.sweep(ctx); err != nil {
				return err
			}
			continue
		}
		errs, err := conn.Run([]Command{{Database: current, Args: args}})
		if err != nil {
			return err
		}
		if transient := firstTransient(errs); transient != "" {
			return errors.New(transient)
		}
		if errs[0] != "" {
			a.o.Refused(&Unit{Database: current, Commands: [][][]byte{args}}, errs[0])
		}
	}
	return cmp.Or(a.Do(&Unit{Messages: u.Messages, End: u.End}), a.Wait())
}
