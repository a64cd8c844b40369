package cli

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"
)

// LatencyCommand is kindred latency.
type LatencyCommand struct {
	Server
	Duration time.Duration `short:"d" default:"5s" help:"How long to measure (${default})."`
	Watch    bool          `short:"w" help:"Repeat until interrupted."`
}

// latencyResult is the JSON output of kindred latency.
type latencyResult struct {
	Server string        `json:"server"`
	Nodes  []latencyNode `json:"nodes"`
}

// latencyNode holds the latencies through one node, in microseconds. Network is the round-trip time, Ping the latency
// of a local command, and Read that of a quorum read.
type latencyNode struct {
	Node    string  `json:"node"`
	Address string  `json:"address"`
	Samples int     `json:"samples"`
	Network int64   `json:"network_usec"`
	Ping    latency `json:"ping"`
	Read    latency `json:"read"`
	Error   string  `json:"error"`
}

// latency has percentiles.
type latency struct {
	Min int64 `json:"min_usec"`
	P50 int64 `json:"p50_usec"`
	P99 int64 `json:"p99_usec"`
	Max int64 `json:"max_usec"`
}

// latencyOf sorts the samples and returns their percentiles.
func latencyOf(all []time.Duration) (l latency) {
	if len(all) == 0 {
		return l
	}
	slices.Sort(all)
	at := func(percent int) int64 { return all[min(len(all)-1, len(all)*percent/100)].Microseconds() }
	return latency{Min: at(0), P50: at(50), P99: at(99), Max: all[len(all)-1].Microseconds()}
}

// latencyPause is the pause between samples, as in redis-cli --latency.
const latencyPause = 10 * time.Millisecond

// Run measures through every node.
func (c *LatencyCommand) Run(out io.Writer) error {
	if c.Duration <= 0 {
		return fmt.Errorf("a duration of %s is too short", c.Duration)
	}
	ctx, cancel := interruptible()
	defer cancel()
	first, err := c.connect()
	if err != nil {
		return err
	}
	defer first.close()
	for {
		members, err := first.members()
		if err != nil {
			return err
		}
		result := latencyResult{Server: c.Server.Server, Nodes: make([]latencyNode, len(members))}
		end := time.Now().Add(c.Duration)
		errs := c.queryEach(members, func(i int, node *client) error {
			return result.Nodes[i].measure(node, func() bool { return ctx.Err() == nil && time.Now().Before(end) })
		})
		for i := range members {
			n := &result.Nodes[i]
			n.Node, n.Address, n.Error = members[i].ID, members[i].address(), errorText(errs[i])
		}
		if err := c.show(out, &result, result.write); err != nil || !c.Watch || ctx.Err() != nil {
			return err
		}
	}
}

// measure samples a node at least once, until more returns false.
func (n *latencyNode) measure(node *client, more func() bool) error {
	var network, pings, reads []time.Duration
	for again := true; again; again = more() {
		begun := time.Now()
		// the handshake involves only the kernels
		if conn, err := net.DialTimeout("tcp", node.address, slowTimeout); err == nil {
			network = append(network, time.Since(begun))
			_ = conn.Close() // nothing was sent
		}
		for _, ask := range []struct {
			to   *[]time.Duration
			args []any
		}{{&pings, []any{"PING"}}, {&reads, []any{"EXISTS", fmt.Sprint("kindred:latency:", rand.Uint64())}}} {
			begun = time.Now()
			if _, err := node.do(ask.args[0].(string), ask.args[1:]...); err != nil {
				return err
			}
			*ask.to = append(*ask.to, time.Since(begun))
		}
		time.Sleep(latencyPause)
	}
	n.Samples, n.Network, n.Ping, n.Read = len(pings), latencyOf(network).P50, latencyOf(pings), latencyOf(reads)
	return nil
}

func (a *latencyResult) write(out io.Writer) error {
	t := newTable("NODE", "ADDRESS", "SAMPLES", "NETWORK", "PING P50", "P99", "MAX", "READ P50", "P99", "MAX")
	for i := range a.Nodes {
		n := &a.Nodes[i]
		if n.Error != "" {
			t.row(short(n.Node), n.Address, n.Error)
			continue
		}
		t.row(short(n.Node), n.Address, n.Samples, micros(n.Network), micros(n.Ping.P50),
			micros(n.Ping.P99), micros(n.Ping.Max),
			micros(n.Read.P50), micros(n.Read.P99), micros(n.Read.Max))
	}
	if err := t.write(out); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out,
		"NETWORK is the round-trip time. PING minus NETWORK is the node's own time, and READ minus PING the time for "+
			"other replicas.")
	return err
}
