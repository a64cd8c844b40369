package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// history records every client command and every change that a coordinator made.
type history struct {
	ops []*op
	// changes holds the changes of each key, including those without a client (expiry).
	changes map[string][]*change
	// tokens holds the versions that were alive when each context token was issued.
	tokens map[string][]version
}

// outcome is what a client knows of its command.
type outcome uint8

const (
	indeterminate outcome = iota // it may have run, and may become visible later
	acknowledged
	refused // it provably changed nothing
)

func (o outcome) String() string {
	return [...]string{"indeterminate", "acknowledged", "refused"}[o]
}

// op is one command of a client.
type op struct {
	id, session, node int
	key               string
	args              []string
	mode              cluster.Mode
	token             string // the context token it carries
	amount            int64  // what it adds to a counter

	start, end time.Duration // since the beginning of the simulation
	outcome    outcome
	err        error
	context    causal.Context // the context that a read returned
	got        string         // the element or entry that a pop or delivery returned, if any
	run        int            // which run of a node answered a read; 0 when that is not known
	atFallback bool           // the read was answered from hints
	mayRepeat  bool           // clients use W=1, so it can take effect twice; see cluster/coordinator/DESIGN.md

	// changes are the changes that coordinators made for it; more than one if it was retried.
	changes []*change
}

func (o *op) writes() bool { return o.mode&cluster.Write != 0 }

// repeats is how often the command took effect again, where that may be.
func (o *op) repeats(at *object.Object) int {
	took := 0
	for _, c := range o.changes {
		if at.Context.Covers(c.dot) {
			took++
		}
	}
	if !o.mayRepeat {
		return 0
	}
	return max(0, took-1)
}

func (o *op) String() string {
	err := ""
	if o.err != nil {
		err = ": " + o.err.Error()
	}
	return fmt.Sprintf("%9s–%-9s client %d at node %d: #%d %.80s → %s%s", o.start, o.end, o.session, o.node, o.id,
		strings.Join(o.args, " "), o.outcome, err)
}

// version names one version of one cell.
type version struct {
	cell object.CellName
	dot  causal.Dot
}

func (v version) String() string { return fmt.Sprintf("%q %s", string(v.cell), dotText(v.dot)) }

func dotText(d causal.Dot) string {
	return fmt.Sprintf("%04x/%x@%x", uint64(d.Node)>>48, uint64(d.Birth)&0xffffffffff, uint64(d.Time)&0xffffffffff)
}

// change is one run of a command at a coordinator. Its dot is zero when it changed nothing.
type change struct {
	op     *op // nil for an internal command
	opID   int
	key    string
	name   string
	at     time.Duration
	run    int // of the node
	dot    causal.Dot
	amount int64
	// base is the context of what it changed.
	base causal.Context
	// token is the context that the client passed.
	token causal.Context
	// wrote holds the versions it created, with hashes of their payloads. killed holds the versions it removed, which
	// it found alive or knew from its token.
	wrote  map[version]uint64
	killed []version
	// buries means that it left a tombstone. atFallback means that the node is not a replica and ran it on a hint.
	buries, atFallback bool
	proposal           *proposal // nil unless it is an ordered write
}

func (c *change) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%9s run %d: #%d %s", c.at, c.run, c.opID, c.name)
	if c.atFallback {
		b.WriteString(" as a fallback")
	}
	if c.dot.Time == 0 {
		return b.String() + " changed nothing"
	}
	fmt.Fprintf(&b, " %s", dotText(c.dot))
	for v := range c.wrote {
		fmt.Fprintf(&b, " +%q", string(v.cell))
	}
	for _, v := range c.killed {
		fmt.Fprintf(&b, " −%s", v)
	}
	return b.String()
}

// refused reports whether the client was told that the change was not made.
func (c *change) refused() bool { return c.op != nil && c.op.outcome == refused }

// acknowledged reports whether a client was told of this very change: it is the only change of an acknowledged command.
func (c *change) acknowledged() bool {
	return c.op != nil && c.op.outcome == acknowledged && len(c.op.changes) == 1
}
