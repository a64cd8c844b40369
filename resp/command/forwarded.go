package command

import (
	"context"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// AdmitForwarded applies CLIENT PAUSE and min-replicas-to-write to the keyed commands that another region has sent to
// their home. It waits for the end of a pause, replies to the commands that it refuses, and returns the others. After
// an error none may run.
func (h *Handler) AdmitForwarded(ctx context.Context, batch []*cluster.Command) ([]*cluster.Command, error) {
	for h.holdsAny(batch) {
		if err := h.Clients.AwaitUnpause(ctx); err != nil {
			return nil, err
		}
	}
	if !h.tooFewReplicas.Load() {
		return batch, nil
	}
	var admitted []*cluster.Command
	for _, c := range batch {
		if c.Mode&cluster.Write == 0 || c.Mode&cluster.Replay != 0 { // see LacksReplicas
			admitted = append(admitted, c)
			continue
		}
		w := resp.Writer{Proto: c.Proto}
		if spec := h.table.Find(c.Args); spec != nil && spec.Name == "kindred.exec" {
			w.Error(ErrExecNoReplicas)
		} else {
			w.Error(ErrNoReplicas)
		}
		c.Reply = w.Buf
	}
	return admitted, nil
}

// holdsAny reports whether CLIENT PAUSE holds one of some keyed commands.
func (h *Handler) holdsAny(batch []*cluster.Command) bool {
	mode := h.Clients.Paused()
	for _, c := range batch {
		if mode == frontend.PauseAll || (mode == frontend.PauseWrites && c.Mode&cluster.Write != 0) {
			return true
		}
	}
	return false
}
