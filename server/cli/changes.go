package cli

import (
	"fmt"
	"io"
)

// changesResult is the JSON output of kindred changes: the ring change in progress, and each node's progress.
type changesResult struct {
	Phase string         `json:"phase"`
	Nodes []changingNode `json:"nodes"`
	Waits []wait         `json:"waits_for"`
}

// wait is a node that the change waits for, as RING STATUS gives it.
type wait struct {
	Node string `redis:"node" json:"node"`
	Why  string `redis:"why" json:"why"`
}

// changingNode is a node's entry in RING STATUS, with its incoming transfers. Error is why those are unknown.
type changingNode struct {
	ID     string `redis:"id" json:"id"`
	State  string `redis:"state" json:"state"`
	Gained int    `redis:"slots-gained" json:"slots_gained"`
	Ready  bool   `redis:"ready" json:"ready"`
	Waits  bool   `redis:"waits" json:"waits"`
	Alive  bool   `redis:"alive" json:"alive"`

	Transfers list[transfer] `redis:"-" json:"transfers"`
	Error     string         `redis:"-" json:"error"`
}

// transfer is the progress of streaming from one node to another.
type transfer struct {
	From   string `redis:"from" json:"from"`
	Slots  int    `redis:"slots" json:"slots"`
	Done   int    `redis:"slots-done" json:"slots_done"`
	Keys   int64  `redis:"keys" json:"keys"`
	Bytes  int64  `redis:"bytes" json:"bytes"`
	Rate   int64  `redis:"bytes-per-second" json:"bytes_per_second"`
	Remain int64  `redis:"seconds-left" json:"seconds_left"`
}

// left formats the remaining time. It is empty without an estimate, as before the first slot is done.
func (t *transfer) left() string {
	if t.Remain == 0 && t.Done < t.Slots {
		return ""
	}
	return span(t.Remain)
}

// changes gets the ring's status from one node, and the transfers from all.
func (s *Server) changes(first *client) (*changesResult, error) {
	var status struct {
		Phase string             `redis:"phase"`
		Nodes list[changingNode] `redis:"nodes"`
		Waits list[wait]         `redis:"waits-for"`
	}
	if err := first.scan(&status, "RING", "STATUS"); err != nil {
		return nil, err
	}
	members, err := first.members()
	if err != nil {
		return nil, err
	}
	transfers := make([]list[transfer], len(members))
	errs := s.queryEach(members, func(i int, c *client) (err error) {
		transfers[i], err = maps[transfer](c, "RING", "TRANSFERS")
		return err
	})
	result := &changesResult{Phase: status.Phase, Nodes: []changingNode{}, Waits: append([]wait{}, status.Waits...)}
	for _, n := range status.Nodes {
		n.Transfers = list[transfer]{}
		for i := range members {
			if members[i].ID == n.ID {
				n.Error = errorText(errs[i])
				n.Transfers = append(n.Transfers, transfers[i]...)
			}
		}
		result.Nodes = append(result.Nodes, n)
	}
	return result, nil
}

func (a *changesResult) write(out io.Writer) error {
	if a.Phase == "rest" {
		_, err := fmt.Fprintln(out, "The ring is at rest.")
		return err
	}
	if _, err := fmt.Fprintf(out, "The ring is %s.\n", plain(a.Phase)); err != nil {
		return err
	}
	t := newTable("NODE", "STATE", "ALIVE", "GAINS", "READY", "FROM", "SLOTS", "KEYS", "BYTES", "RATE", "LEFT")
	for i := range a.Nodes {
		n := &a.Nodes[i]
		ready := yesNo(n.Ready)
		if n.Waits {
			ready = "waits"
		}
		own := []any{short(n.ID), n.State, yesNo(n.Alive), n.Gained, ready}
		if len(n.Transfers) == 0 {
			t.row(append(own, n.Error, "", "", "", "", "")...)
		}
		for _, f := range n.Transfers {
			t.row(append(own, short(f.From), fmt.Sprintf("%d/%d", f.Done, f.Slots), f.Keys, size(f.Bytes),
				size(f.Rate)+"/s", f.left())...)
			own = []any{"", "", "", "", ""}
		}
	}
	if err := t.write(out); err != nil {
		return err
	}
	for _, w := range a.Waits {
		if _, err := fmt.Fprintf(out, "Waits for %s: %s.\n", plain(short(w.Node)), plain(w.Why)); err != nil {
			return err
		}
	}
	return nil
}
