package admin

import (
	"fmt"
	"math"

	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// Ring changes that belong together are staged, previewed with PLAN, and started with COMMIT. LEAVE, REMOVE and REPLACE
// start a single change at once. Changes run in the background, and STATUS and TRANSFERS show their progress. A node is
// named by its id, a unique prefix or its address. Staged changes are kept on the node that received them.

// ringChangeSpecs returns the subcommands of RING that change it. sub makes one of them part of RING.
func ringChangeSpecs(sub func(command.Spec) command.Spec) []command.Spec {
	admin := func(s command.Spec) command.Spec {
		s = sub(s)
		s.Flags |= command.Admin
		return s
	}
	const nodes = "O(N) where N is the number of nodes"
	return []command.Spec{
		admin(command.Spec{
			Name: "plan", Arity: 2, Complexity: nodes,
			Summary: "Previews the staged changes: each node's share, and how much data would move.", MayWait: ringPlan,
		}),
		admin(command.Spec{
			Name: "stage", Arity: -4,
			Usage: "JOIN <node>|LEAVE <node>|REMOVE <node> [FORCE]|REPLACE <old> <new> [FORCE]|WEIGHT <node> " +
				"<weight>|ZONE <node> <zone>",
			Complexity: nodes, Summary: "Stages a change for the next COMMIT.", MayWait: ringStage,
		}),
		admin(command.Spec{
			Name: "commit", Arity: 2, Complexity: nodes, Summary: "Starts the staged changes.", MayWait: ringCommit,
		}),
		admin(command.Spec{
			Name: "clear", Arity: 2, Complexity: "O(1)", Summary: "Discards the staged changes.", MayWait: ringClear,
		}),
		admin(command.Spec{
			Name: "leave", Arity: 3, Usage: "<node>", Complexity: nodes,
			Summary: "Makes a node hand off its data and leave the cluster.", MayWait: ringAtOnce,
		}),
		admin(command.Spec{
			Name: "remove", Arity: -3, Usage: "<node> [FORCE]", Complexity: nodes,
			Summary: "Removes a permanently lost node. Others take over its slots.", MayWait: ringAtOnce,
		}),
		admin(command.Spec{
			Name: "replace", Arity: -4, Usage: "<old> <new> [FORCE]", Complexity: nodes,
			Summary: "Replaces a permanently lost node with one that is waiting to join.", MayWait: ringAtOnce,
		}),
		admin(command.Spec{
			Name: "accept-loss", Arity: 2, Complexity: nodes,
			Summary: "Serves serial keys again after a majority of their stores was lost.", MayWait: ringAcceptLoss,
		}),
		sub(command.Spec{
			Name: "status", Arity: 2, Complexity: nodes,
			Summary: "Returns the progress of the current ring change.", MayWait: ringStatus,
		}),
		sub(command.Spec{
			Name: "transfers", Arity: 2, Complexity: nodes,
			Summary: "Returns the progress of this node's bootstrap of the slots that it gains.",
			MayWait: ringTransfers,
		}),
	}
}

// changeOf parses a change, starting at the argument that names it. On failure it writes the error reply.
func changeOf(r *command.Request, at int) (change rebalance.Change, ok bool) {
	args := r.Args[at+1:]
	word := func(i int) string { return string(args[i]) }
	if n := len(args); n > 1 && command.EqualFold(args[n-1], "force") && (r.Is(at, "remove") || r.Is(at, "replace")) {
		change.Force, args = true, args[:n-1]
	}
	two := len(args) == 2
	switch {
	case r.Is(at, "join") && len(args) == 1:
		change.Kind = rebalance.Join
	case r.Is(at, "leave") && len(args) == 1:
		change.Kind = rebalance.Leave
	case r.Is(at, "remove") && len(args) == 1:
		change.Kind = rebalance.Remove
	case r.Is(at, "replace") && two:
		change.Kind, change.By = rebalance.Replace, word(1)
	case r.Is(at, "zone") && two:
		change.Kind, change.Zone = rebalance.Zone, word(1)
	case r.Is(at, "weight") && two:
		weight, number := wire.ParseInt(args[1])
		if !number || weight < 0 || weight > math.MaxInt32 {
			r.Fail("ERR value is not an integer or out of range")
			return change, false
		}
		change.Kind, change.Weight = rebalance.Weight, int(weight)
	default:
		r.FailSubcommand()
		return change, false
	}
	change.Node = word(0)
	return change, true
}

// replyChange replies with the result of a change.
func replyChange(r *command.Request, err error) {
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.OK()
}

// RING STAGE change … → OK
func ringStage(r *command.Request) {
	if change, ok := changeOf(r, 2); ok {
		replyChange(r, r.Handler.Cluster.RingStage(change))
	}
}

// RING COMMIT → OK
func ringCommit(r *command.Request) { replyChange(r, r.Handler.Cluster.RingCommit()) }

// RING CLEAR → OK
func ringClear(r *command.Request) {
	r.Handler.Cluster.RingClear()
	r.OK()
}

// RING LEAVE node, RING REMOVE node [FORCE], RING REPLACE old new [FORCE] → OK
//
// They are refused while changes are staged.
func ringAtOnce(r *command.Request) {
	if change, ok := changeOf(r, 1); ok {
		replyChange(r, r.Handler.Cluster.RingCommit(change))
	}
}

// RING PLAN → {staged, moves, bytes, nodes: [{id, state, weight, zone, slots-before, slots-after, slots-gained} …]}
//
// before is the current ring, and after is the ring once all running and staged changes are done. moves counts slot
// replicas.
func ringPlan(r *command.Request) {
	plan, err := r.Handler.Cluster.RingPlan()
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	w := r.Reply
	w.Map(4)
	w.BulkString("staged")
	w.Array(len(plan.Staged))
	for i := range plan.Staged {
		w.BulkString(describeChange(&plan.Staged[i]))
	}
	w.BulkString("moves")
	w.Int(int64(plan.Moves))
	w.BulkString("bytes")
	w.Int(plan.Bytes)
	w.BulkString("nodes")
	w.Array(len(plan.Nodes))
	for i := range plan.Nodes {
		n := &plan.Nodes[i]
		w.Map(7)
		writeTexts(r, "id", n.ID, "state", n.State, "zone", n.Zone)
		writeInts(r, counterOf("weight", n.Weight), counterOf("slots-before", n.Before),
			counterOf("slots-after", n.After), counterOf("slots-gained", n.Gains))
	}
}

// describeChange is a change as it was staged.
func describeChange(c *rebalance.Change) string {
	force := ""
	if c.Force {
		force = " FORCE"
	}
	switch c.Kind {
	case rebalance.Join:
		return "JOIN " + c.Node
	case rebalance.Leave:
		return "LEAVE " + c.Node
	case rebalance.Remove:
		return "REMOVE " + c.Node + force
	case rebalance.Replace:
		return "REPLACE " + c.Node + " " + c.By + force
	case rebalance.Weight:
		return fmt.Sprintf("WEIGHT %s %d", c.Node, c.Weight)
	default:
		return "ZONE " + c.Node + " " + c.Zone
	}
}

// RING STATUS → {version, phase, leftover-slots, keys-dropped, nodes: [{id, state, slots-gained, ready, waits, alive}
// …], waits-for: [{node, why} …]}
//
// phase is filling, settling or rest. leftover-slots counts the slots whose copies this node has yet to drop. waits-for
// lists the nodes that block the current change.
func ringStatus(r *command.Request) {
	s := r.Handler.Cluster.RingStatus()
	if s.Phase == "" {
		s.Phase = "rest"
	}
	w := r.Reply
	w.Map(6)
	writeTexts(r, "version", fmt.Sprintf("%016x", s.Version), "phase", s.Phase)
	writeInts(r, counterOf("leftover-slots", s.Leftover), counter{"keys-dropped", s.Dropped})
	w.BulkString("nodes")
	w.Array(len(s.Nodes))
	for i := range s.Nodes {
		n := &s.Nodes[i]
		w.Map(6)
		writeTexts(r, "id", n.ID, "state", n.State)
		writeInts(r, counterOf("slots-gained", n.Gains))
		for _, f := range []struct {
			name  string
			value bool
		}{{"ready", n.Ready}, {"waits", n.Waits}, {"alive", n.Alive}} {
			w.BulkString(f.name)
			w.Bool(f.value)
		}
	}
	w.BulkString("waits-for")
	w.Array(len(s.Waits))
	for _, wait := range s.Waits {
		w.Map(2)
		writeTexts(r, "node", wait.Node, "why", wait.Why)
	}
}

// RING TRANSFERS → [{from, slots, slots-done, keys, bytes, bytes-per-second, seconds-left} …]
//
// seconds-left is 0 while it is not known.
func ringTransfers(r *command.Request) {
	list, _, _ := r.Handler.Cluster.Transfers()
	r.Reply.Array(len(list))
	for i := range list {
		t := &list[i]
		r.Reply.Map(7)
		writeTexts(r, "from", t.From)
		writeInts(r, counterOf("slots", t.Slots), counterOf("slots-done", t.Done), counter{"keys", uint64(t.Keys)},
			counter{"bytes", uint64(t.Bytes)}, counter{"bytes-per-second", uint64(t.Rate)},
			counterOf("seconds-left", int(math.Ceil(t.Left.Seconds()))))
	}
}

// counterOf makes a counter, clamping a negative value to 0.
func counterOf(name string, value int) counter { return counter{name, uint64(max(0, value))} }

// writeTexts writes alternating names and strings of a map.
func writeTexts(r *command.Request, pairs ...string) {
	for _, text := range pairs {
		r.Reply.BulkString(text)
	}
}

// writeInts writes counters as entries of a map.
func writeInts(r *command.Request, counters ...counter) {
	for _, f := range counters {
		r.Reply.BulkString(f.name)
		r.Reply.Int(int64(f.value))
	}
}

// RING ACCEPT-LOSS → OK
func ringAcceptLoss(r *command.Request) {
	if err := r.Handler.Cluster.AcceptLoss(); err != nil {
		r.FailErr(err)
		return
	}
	r.OK()
}
