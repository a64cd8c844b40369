package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/gomodule/redigo/redis"
)

// repairResult is the JSON output of kindred repair status.
type repairResult struct {
	Nodes []repairNode `json:"nodes"`
}

// repairNode is a node's repair state, or null and an error.
type repairNode struct {
	Node    string       `json:"node"`
	Address string       `json:"address"`
	Error   string       `json:"error"`
	Repair  *repairState `json:"repair"`
}

// repairState is the reply to REPAIR STATUS. Times are Unix milliseconds, 0 for never.
type repairState struct {
	State            string           `redis:"state" json:"state"`
	Rate             int64            `redis:"rate" json:"rate"`
	Run              *repairRun       `redis:"run" json:"run"`
	Exchanges        int64            `redis:"exchanges" json:"exchanges"`
	ExchangesFailed  int64            `redis:"exchanges-failed" json:"exchanges_failed"`
	KeysCompared     int64            `redis:"keys-compared" json:"keys_compared"`
	KeysPulled       int64            `redis:"keys-pulled" json:"keys_pulled"`
	KeysPushed       int64            `redis:"keys-pushed" json:"keys_pushed"`
	KeysReceived     int64            `redis:"keys-received" json:"keys_received"`
	Bytes            int64            `redis:"bytes" json:"bytes"`
	TreesVerified    int64            `redis:"trees-verified" json:"trees_verified"`
	TreesMended      int64            `redis:"trees-mended" json:"trees_mended"`
	Tombstones       int64            `redis:"tombstones" json:"tombstones"`
	TombstonesReaped int64            `redis:"tombstones-reaped" json:"tombstones_reaped"`
	TombstonesHeld   counts           `redis:"tombstones-held" json:"tombstones_held"`
	Peers            list[repairPeer] `redis:"peers" json:"peers"`
}

// repairRun is the most recently requested run.
type repairRun struct {
	Mode          string `redis:"mode" json:"mode"`
	State         string `redis:"state" json:"state"`
	FirstSlot     int    `redis:"first-slot" json:"first_slot"`
	LastSlot      int    `redis:"last-slot" json:"last_slot"`
	Started       int64  `redis:"started" json:"started"`
	Finished      int64  `redis:"finished" json:"finished"`
	Peers         int    `redis:"peers" json:"peers"`
	PeersDone     int    `redis:"peers-done" json:"peers_done"`
	PeersFailed   int    `redis:"peers-failed" json:"peers_failed"`
	Slots         int    `redis:"slots" json:"slots"`
	SlotsVerified int    `redis:"slots-verified" json:"slots_verified"`
}

// RedisScan implements redis.Scanner.
func (r *repairRun) RedisScan(src any) error {
	values, err := redis.Values(src, nil)
	if err != nil {
		return err
	}
	return redis.ScanStruct(values, r)
}

// repairPeer is the anti-entropy state with one peer.
type repairPeer struct {
	ID           string `redis:"id" json:"id"`
	Up           bool   `redis:"up" json:"up"`
	LastRound    int64  `redis:"last-round" json:"last_round"`
	TouchedSlots int    `redis:"touched-slots" json:"touched_slots"`
	Failures     int64  `redis:"failures" json:"failures"`
	LastError    string `redis:"last-error" json:"last_error"`
}

// repairStatus runs REPAIR STATUS.
func (n *nodes) repairStatus() (*repairResult, error) {
	result := &repairResult{}
	members, errs, err := n.each(func(i int, c *client) error {
		state := &repairState{}
		if err := c.scan(state, "REPAIR", "STATUS"); err != nil {
			return err
		}
		result.Nodes[i].Repair = state
		return nil
	}, func(count int) { result.Nodes = make([]repairNode, count) })
	if err != nil {
		return nil, err
	}
	for i := range members {
		n := &result.Nodes[i]
		n.Node, n.Address, n.Error = members[i].ID, members[i].address(), errorText(errs[i])
	}
	return result, nil
}

// runs counts the active runs, the paused runs, and the failures of finished runs. An unresponsive node counts as a
// failure, and so does one that has no run although it has started one: it has restarted.
func (a *repairResult) runs(started bool) (running, paused, failed int) {
	for i := range a.Nodes {
		switch n := &a.Nodes[i]; {
		case n.Repair == nil, n.Repair.Run == nil && started:
			failed++
		case n.Repair.Run == nil:
		case n.Repair.Run.State == "running" && n.Repair.State == "paused":
			paused++
		case n.Repair.Run.State == "running":
			running++
		default:
			failed += n.Repair.Run.PeersFailed + n.Repair.Run.Slots - n.Repair.Run.SlotsVerified
		}
	}
	return running, paused, failed
}

func (a *repairResult) write(out io.Writer) error {
	now := time.Now()
	nodes := newTable("NODE", "ADDRESS", "STATE", "RATE", "LAST RUN", "COMPARED", "PULLED", "PUSHED", "TREES MENDED",
		"TOMBSTONES", "REAPED")
	peers := newTable("NODE", "PEER", "UP", "LAST COMPARED", "TOUCHED SLOTS", "FAILURES", "LAST ERROR")
	for i := range a.Nodes {
		n := &a.Nodes[i]
		r := n.Repair
		if r == nil {
			nodes.row(short(n.Node), n.Address, n.Error)
			continue
		}
		nodes.row(short(n.Node), n.Address, r.State, size(r.Rate)+"/s", r.Run.text(), r.KeysCompared,
			r.KeysPulled, r.KeysPushed,
			r.TreesMended, r.Tombstones, r.TombstonesReaped)
		for _, p := range r.Peers {
			peers.row(short(n.Node), short(p.ID), yesNo(p.Up), ago(p.LastRound, now), p.TouchedSlots,
				p.Failures, p.LastError)
		}
	}
	tables := []*table{nodes}
	if len(peers.rows) > 0 {
		tables = append(tables, peers)
	}
	return writeTables(out, tables)
}

// writeProgress prints one line per node.
func (a *repairResult) writeProgress(out io.Writer) error {
	for i := range a.Nodes {
		n := &a.Nodes[i]
		line := n.Error
		if n.Repair != nil {
			run := n.Repair.Run.text()
			if n.Repair.State == "paused" {
				run += ", paused"
			}
			line = fmt.Sprintf("%s; since the node started: pulled %d, pushed %d, mended %d trees",
				run, n.Repair.KeysPulled, n.Repair.KeysPushed,
				n.Repair.TreesMended)
		}
		if _, err := fmt.Fprintf(out, "%s  %s  %s\n", short(n.Node), n.Address, plain(line)); err != nil {
			return err
		}
	}
	return nil
}

func (r *repairRun) text() string {
	if r == nil {
		return "none"
	}
	failed := ""
	if r.PeersFailed > 0 {
		failed = fmt.Sprintf(" (%d failed)", r.PeersFailed)
	}
	return fmt.Sprintf("%s %s: %d of %s%s, %d of %s verified",
		r.Mode, r.State, r.PeersDone+r.PeersFailed, plural(r.Peers, "peer"), failed,
		r.SlotsVerified, plural(r.Slots, "slot"))
}
