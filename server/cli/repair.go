package cli

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"
)

// RepairCommand is kindred repair. Each node repairs its own data, so subcommands apply to one node, or to all with
// --all.
type RepairCommand struct {
	Status RepairStatusCommand `cmd:"" help:"Show what repair is doing and has done."`
	Start  RepairStartCommand  `cmd:"" help:"Start a run: compare with every peer and repair differences."`
	Pause  RepairPauseCommand  `cmd:"" help:"Pause repair until resume or a restart."`
	Resume RepairResumeCommand `cmd:"" help:"Resume repair."`
}

// nodes holds the flags that select the nodes of a command.
type nodes struct {
	Server
	All bool `help:"Apply to every node of the cluster."`
}

// each calls run on the selected nodes, and returns them with their errors. With All, an unreachable node has its own
// error and does not fail the call.
func (n *nodes) each(run func(i int, c *client) error, prepare func(count int)) ([]member, []error, error) {
	first, members, err := n.discover()
	if err != nil {
		return nil, nil, err
	}
	defer first.close()
	n.pin(first, members)
	if !n.All {
		for i := range members {
			if members[i].Self {
				members = members[i : i+1]
				break
			}
		}
	}
	prepare(len(members))
	errs := n.queryEach(members, run)
	if !n.All && errs[0] != nil {
		return nil, nil, errs[0]
	}
	return members, errs, nil
}

// RepairStatusCommand is kindred repair status.
type RepairStatusCommand struct {
	nodes
	Watch bool `short:"w" help:"Show it every second until the current runs have ended."`
}

// Run shows the status, once or repeatedly.
func (c *RepairStatusCommand) Run(out io.Writer) error {
	if c.Watch {
		return c.watch(out, false)
	}
	result, err := c.repairStatus()
	if err != nil {
		return err
	}
	return c.show(out, result, result.write)
}

// RepairStartCommand is kindred repair start.
type RepairStartCommand struct {
	nodes
	Mode  string `arg:"" enum:"full,incremental" help:"full compares all slots and verifies the trees; incremental compares the slots affected by a failure."`
	First *int   `arg:"" optional:"" name:"first-slot" help:"Compare this slot only, or those from it to the last."`
	Last  *int   `arg:"" optional:"" name:"last-slot" help:"The last slot to compare."`
	Watch bool   `short:"w" help:"Show the progress until the run has ended. Exit code 2: it could not compare with every peer."`
}

// Run begins a run at each node.
func (c *RepairStartCommand) Run(out io.Writer) error {
	args := []any{"START", c.Mode}
	for _, slot := range []*int{c.First, c.Last} {
		if slot != nil {
			args = append(args, *slot)
		}
	}
	sent, err := c.send(out, c.Watch, "started", args...)
	if sent == 0 || !c.Watch {
		return err
	}
	return cmp.Or(c.watch(out, true), err)
}

// RepairPauseCommand is kindred repair pause.
type RepairPauseCommand struct{ nodes }

// Run pauses repair.
func (c *RepairPauseCommand) Run(out io.Writer) error {
	_, err := c.send(out, false, "paused", "PAUSE")
	return err
}

// RepairResumeCommand is kindred repair resume.
type RepairResumeCommand struct{ nodes }

// Run ends a pause.
func (c *RepairResumeCommand) Run(out io.Writer) error {
	_, err := c.send(out, false, "resumed", "RESUME")
	return err
}

// sentResult is the JSON output of start, pause and resume.
type sentResult struct {
	Nodes []sentNode `json:"nodes"`
}

// sentNode is the outcome on one node.
type sentNode struct {
	Node    string `json:"node"`
	Address string `json:"address"`
	Done    string `json:"done"`
	Error   string `json:"error"`
}

// send runs a REPAIR subcommand on the nodes, prints the outcomes, and returns how many succeeded. It fails if any did
// not. With quiet it prints only on failure.
func (n *nodes) send(out io.Writer, quiet bool, done string, args ...any) (sent int, err error) {
	members, errs, err := n.each(func(_ int, c *client) error {
		_, err := c.do("REPAIR", args...)
		return err
	}, func(int) {})
	if err != nil {
		return 0, err
	}
	var result sentResult
	t := newTable("NODE", "ADDRESS", "DONE", "ERROR")
	failed := 0
	for i := range members {
		node := sentNode{Node: members[i].ID, Address: members[i].address(), Done: done, Error: errorText(errs[i])}
		if errs[i] != nil {
			failed, node.Done = failed+1, ""
		}
		result.Nodes = append(result.Nodes, node)
		t.row(short(node.Node), node.Address, node.Done, node.Error)
	}
	if !quiet || failed > 0 {
		if err := n.show(out, result, t.write); err != nil {
			return 0, err
		}
	}
	if failed > 0 {
		err = fmt.Errorf("the command failed on %s", plural(failed, "node"))
	}
	return len(members) - failed, err
}

// watchEvery is the poll interval for a repair run.
const watchEvery = time.Second

// watch shows the runs until all have ended or are paused. JSON output is one object per line.
func (n *nodes) watch(out io.Writer, started bool) error {
	for {
		result, err := n.repairStatus()
		if err != nil {
			return err
		}
		if err := n.show(out, result, result.writeProgress); err != nil {
			return err
		}
		switch running, paused, failed := result.runs(started); {
		case running > 0:
			time.Sleep(watchEvery)
		case paused > 0:
			return no("repair is paused at " + plural(paused,
				"node") + ": a run continues there after kindred repair resume, with a repair-rate above 0")
		case failed > 0:
			return no(strconv.Itoa(failed) + " comparisons or verifications failed, or a node is down or has restarted")
		default:
			return nil
		}
	}
}
