package cli

import (
	"errors"
	"fmt"
	"io"
)

// HintsCommand is kindred hints.
type HintsCommand struct{ Server }

// hintsResult is the JSON output of kindred hints.
type hintsResult struct {
	Nodes []hintsNode `json:"nodes"`
}

// hintsNode is one node's hints, or the error in getting them.
type hintsNode struct {
	Node    string     `json:"node"`
	Address string     `json:"address"`
	Error   string     `json:"error"`
	Hints   list[hint] `json:"hints"`
}

// hint summarizes a node's hints for one primary.
type hint struct {
	Owner         string `redis:"owner" json:"owner"`
	Keys          int64  `redis:"keys" json:"keys"`
	Bytes         int64  `redis:"bytes" json:"bytes"`
	OldestSeconds int64  `redis:"oldest-seconds" json:"oldest_seconds"`
	Replaying     bool   `redis:"replaying" json:"replaying"`
	LastError     string `redis:"last-error" json:"last_error"`
}

// hints returns the node's hints.
func (c *client) hints() (list[hint], error) { return maps[hint](c, "HINTS") }

// errNoHints is the error for a node whose version has no HINTS command.
var errNoHints = errors.New("this version of the node does not know HINTS")

// Run queries every node.
func (c *HintsCommand) Run(out io.Writer) error {
	first, members, err := c.discover()
	if err != nil {
		return err
	}
	defer first.close()
	result := hintsResult{Nodes: make([]hintsNode, len(members))}
	errs := c.queryEach(members, func(i int, node *client) error {
		hints, err := node.hints()
		if unknown(err) {
			err = errNoHints
		}
		result.Nodes[i].Hints = hints
		return err
	})
	allUnknown := true
	for i := range members {
		n := &result.Nodes[i]
		n.Node, n.Address, n.Error = members[i].ID, members[i].address(), errorText(errs[i])
		if n.Hints == nil {
			n.Hints = list[hint]{}
		}
		allUnknown = allUnknown && (errors.Is(errs[i], errNoHints) || errors.Is(errs[i], errNotAlive))
	}
	if allUnknown {
		return errNoHints
	}
	return c.show(out, result, result.write)
}

func (a *hintsResult) write(out io.Writer) error {
	t := newTable("HOLDER", "ADDRESS", "OWNER", "KEYS", "BYTES", "OLDEST", "REPLAYING", "LAST ERROR")
	for i := range a.Nodes {
		n := &a.Nodes[i]
		for _, h := range n.Hints {
			t.row(short(n.Node), n.Address, short(h.Owner), h.Keys, size(h.Bytes), span(h.OldestSeconds),
				yesNo(h.Replaying), h.LastError)
		}
		if n.Error != "" {
			t.row(short(n.Node), n.Address, n.Error)
		}
	}
	if len(t.rows) == 0 {
		_, err := fmt.Fprintln(out, "No node keeps hints.")
		return err
	}
	return t.write(out)
}
