package cli

import (
	"fmt"
	"io"
	"strconv"
	"time"
)

// changing holds the flags of all commands that change the ring.
type changing struct {
	Server
	Watch bool `short:"w" help:"Show the progress until the change is done."`
}

// begin starts a ring change, and watches it with --watch.
func (c *changing) begin(out io.Writer, args ...any) error {
	if err := c.sendRing(out, c.Watch, args...); err != nil || !c.Watch {
		return err
	}
	before, err := c.listMembers()
	if err != nil {
		return err
	}
	if err := c.watchChange(out); err != nil {
		return err
	}
	after, err := c.listMembers()
	if err != nil {
		return err
	}
	return checkOutcome(before, after)
}

func (s *Server) listMembers() ([]member, error) {
	node, members, err := s.discover()
	if err == nil {
		node.close()
	}
	return members, err
}

// checkOutcome fails if a later change has canceled the leave or the join of a node.
func checkOutcome(before, after []member) error {
	now := map[string]string{}
	for _, m := range after {
		now[m.ID] = m.State
	}
	for _, m := range before {
		switch gone := now[m.ID] == "" || now[m.ID] == "removed"; {
		case m.State == "leaving" && !gone:
			return no("the leave of " + short(m.ID) + " was canceled: it still has its data, and must keep running")
		case m.State == "joining" && gone:
			return no(short(m.ID) + " was removed before it had joined")
		}
	}
	return nil
}

// ringDone is the JSON output of commands that stage or start changes.
type ringDone struct {
	Server string `json:"server"`
	Done   bool   `json:"done"`
}

// sendRing runs a RING subcommand that replies OK.
func (s *Server) sendRing(out io.Writer, quiet bool, args ...any) error {
	node, err := s.connect()
	if err != nil {
		return err
	}
	defer node.close()
	if _, err := node.do("RING", args...); err != nil || quiet {
		return err
	}
	return s.show(out, ringDone{s.Server, true}, func(out io.Writer) error {
		_, err := fmt.Fprintln(out, "done")
		return err
	})
}

// LeaveCommand is kindred leave.
type LeaveCommand struct {
	changing
	Node string `arg:"" help:"The node's id, a prefix of it, or its HOST:PORT."`
}

// Run makes the node leave.
func (c *LeaveCommand) Run(out io.Writer) error { return c.begin(out, "LEAVE", c.Node) }

// RemoveCommand is kindred remove.
type RemoveCommand struct {
	changing
	Node  string `arg:"" help:"The node's id, a prefix of it, or its HOST:PORT."`
	Force bool   `help:"Even if it is reachable. Data that only it has is lost."`
}

// Run removes the node.
func (c *RemoveCommand) Run(out io.Writer) error {
	return c.begin(out, forced(c.Force, "REMOVE", c.Node)...)
}

// ReplaceCommand is kindred replace.
type ReplaceCommand struct {
	changing
	Old   string `arg:"" help:"The node that is permanently lost."`
	New   string `arg:"" help:"Its replacement, started with standby yes."`
	Force bool   `help:"Even if the old node is reachable. Data that only it has is lost."`
}

// Run replaces the node.
func (c *ReplaceCommand) Run(out io.Writer) error {
	return c.begin(out, forced(c.Force, "REPLACE", c.Old, c.New)...)
}

func forced(force bool, args ...any) []any {
	if force {
		args = append(args, "FORCE")
	}
	return args
}

// StageCommand is kindred stage.
type StageCommand struct {
	Server
	Change string   `arg:"" enum:"join,leave,remove,replace,weight,zone" help:"join, leave, remove, replace, weight or zone."`
	Of     []string `arg:"" name:"arguments" help:"The node, then its replacement, weight or zone. FORCE is as in RING STAGE."`
}

// Run stages a change at the node.
func (c *StageCommand) Run(out io.Writer) error {
	args := []any{"STAGE", c.Change}
	for _, word := range c.Of {
		args = append(args, word)
	}
	return c.sendRing(out, false, args...)
}

// CommitCommand is kindred commit.
type CommitCommand struct{ changing }

// Run commits the changes staged on the node.
func (c *CommitCommand) Run(out io.Writer) error { return c.begin(out, "COMMIT") }

// ClearCommand is kindred clear.
type ClearCommand struct{ Server }

// Run discards the changes staged on the node.
func (c *ClearCommand) Run(out io.Writer) error { return c.sendRing(out, false, "CLEAR") }

// PlanCommand is kindred plan.
type PlanCommand struct{ Server }

// planResult is the JSON output of kindred plan.
type planResult struct {
	Staged words         `redis:"staged" json:"staged"`
	Moves  int64         `redis:"moves" json:"moves"`
	Bytes  int64         `redis:"bytes" json:"bytes"`
	Nodes  list[planned] `redis:"nodes" json:"nodes"`
}

// planned is a node's share before and after the changes, in slot replicas.
type planned struct {
	ID     string `redis:"id" json:"id"`
	State  string `redis:"state" json:"state"`
	Zone   string `redis:"zone" json:"zone"`
	Weight int    `redis:"weight" json:"weight"`
	Before int    `redis:"slots-before" json:"slots_before"`
	After  int    `redis:"slots-after" json:"slots_after"`
	Gained int    `redis:"slots-gained" json:"slots_gained"`
}

// Run shows the plan of the changes staged on the node.
func (c *PlanCommand) Run(out io.Writer) error {
	node, err := c.connect()
	if err != nil {
		return err
	}
	defer node.close()
	var result planResult
	if err := node.scan(&result, "RING", "PLAN"); err != nil {
		return err
	}
	return c.show(out, result, result.write)
}

func (a *planResult) write(out io.Writer) error {
	for _, change := range a.Staged {
		if _, err := fmt.Fprintln(out, "staged:", plain(change)); err != nil {
			return err
		}
	}
	if _, err := fmt.Fprintf(out, "%s of slots, about %s, would move.\n\n",
		copies(a.Moves), size(a.Bytes)); err != nil {
		return err
	}
	t := newTable("NODE", "STATE", "ZONE", "WEIGHT", "SLOTS NOW", "THEN", "GAINED")
	for _, n := range a.Nodes {
		t.row(short(n.ID), n.State, n.Zone, n.Weight, n.Before, n.After, n.Gained)
	}
	return t.write(out)
}

func copies(n int64) string {
	if n == 1 {
		return "1 copy"
	}
	return strconv.FormatInt(n, 10) + " copies"
}

// ChangesCommand is kindred changes.
type ChangesCommand struct{ changing }

// Run shows the ring change in progress, once or until it is done.
func (c *ChangesCommand) Run(out io.Writer) error {
	for ; ; time.Sleep(watchPause) {
		node, err := c.fittest(nil)
		if err != nil {
			return err
		}
		c.pin(node.client, node.members)
		result, err := c.changes(node.client)
		node.close()
		switch {
		case err != nil:
			return err
		case !c.Watch:
			node.warnIfUnfit()
		case result.Phase == "rest" && node.fitness != nodeFit:
			return node.unfit()
		}
		if err := c.show(out, result, result.write); err != nil || !c.Watch || result.Phase == "rest" {
			return err
		}
	}
}

// watchPause is the poll interval for a ring change.
const watchPause = time.Second

// watchChange shows a change that began at the contact node until it is complete. It stays on that node even if it is
// unfit, because the others may not know of the change.
func (s *Server) watchChange(out io.Writer) error {
	for {
		node, err := s.connect()
		if err != nil {
			return err
		}
		result, err := s.changes(node)
		node.close()
		if err != nil {
			return err
		}
		if err := s.show(out, result, result.write); err != nil || result.Phase == "rest" {
			return err
		}
		time.Sleep(watchPause)
	}
}
