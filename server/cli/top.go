package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// TopCommand is kindred top.
type TopCommand struct {
	Server
	Interval time.Duration `short:"i" default:"2s" help:"Refresh interval (${default})."`
}

// topResult is the JSON output of kindred top: the activity between two samples.
type topResult struct {
	Server   string       `json:"server"`
	Seconds  float64      `json:"seconds"`
	Nodes    []topNode    `json:"nodes"`
	Commands []topCommand `json:"commands"`
}

// topNode is one node. Percentiles are in microseconds.
type topNode struct {
	Node    string  `json:"node"`
	Address string  `json:"address"`
	Ops     float64 `json:"ops_per_second"`
	Clients int64   `json:"clients"`
	P50     int64   `json:"p50_usec"`
	P99     int64   `json:"p99_usec"`
	Memory  int64   `json:"memory_bytes"`
	Disk    int64   `json:"disk_bytes"`
	Hints   int64   `json:"hints_bytes"`
	Error   string  `json:"error"`
}

// topCommand is one command across all nodes. Share is its fraction of the total command time.
type topCommand struct {
	Command string  `json:"command"`
	Calls   float64 `json:"calls_per_second"`
	Micros  float64 `json:"usec_per_call"`
	P99     int64   `json:"p99_usec"`
	Share   float64 `json:"share"`
}

// Run shows the cluster until interrupted, or once if the output is not a terminal.
func (c *TopCommand) Run(out io.Writer) error {
	if c.Interval < 100*time.Millisecond {
		return fmt.Errorf("an interval of %s is too short", c.Interval)
	}
	ctx, cancel := interruptible()
	defer cancel()
	before, err := c.sample()
	if err != nil {
		return err
	}
	live := c.Output == "table" && isTerminal(os.Stdout)
	if live {
		const begin, end = "\x1b[?1049h\x1b[?25l", "\x1b[?25h\x1b[?1049l" // alternate screen, hidden cursor
		if _, err := io.WriteString(out, begin); err != nil {
			return err
		}
		defer func() { _, _ = io.WriteString(out, end) }()
	}
	for {
		select {
		case <-time.After(c.Interval):
		case <-ctx.Done():
			return nil
		}
		after, err := c.sample()
		if err != nil {
			return err
		}
		result := compare(before, after)
		result.Server = c.Server.Server
		if !live {
			return c.show(out, result, func(out io.Writer) error {
				_, err := io.WriteString(out, strings.Join(result.lines(0, 0), "\n")+"\n")
				return err
			})
		}
		if _, err := io.WriteString(out,
			screen(result.lines(windowSize(os.Stdout)), os.Getenv("NO_COLOR") == "")); err != nil {
			return err
		}
		before = after
	}
}

// screen returns the terminal output that redraws the lines, with highlighted headings.
func screen(lines []string, color bool) string {
	var b strings.Builder
	b.WriteString("\x1b[H")
	for i, line := range lines {
		heading := strings.HasPrefix(line, "NODE ") || strings.HasPrefix(line, "COMMAND ")
		if color && heading {
			line = "\x1b[7m" + line + "\x1b[0m"
		}
		if i > 0 {
			b.WriteString("\n")
		}
		b.WriteString(line + "\x1b[K")
	}
	return b.String() + "\x1b[J"
}

// lines returns the lines that fit in a window: the nodes, then the commands that take the most time. 0 means no limit.
func (a *topResult) lines(width, height int) []string {
	total, clients := 0.0, int64(0)
	for i := range a.Nodes {
		total += a.Nodes[i].Ops
		clients += a.Nodes[i].Clients
	}
	nodes := newTable("NODE", "ADDRESS", "OPS/S", "CLIENTS", "P50", "P99", "MEMORY", "DISK", "HINTS")
	for i := range a.Nodes {
		n := &a.Nodes[i]
		if n.Error != "" {
			nodes.row(short(n.Node), n.Address, n.Error)
			continue
		}
		nodes.row(short(n.Node), n.Address, fmt.Sprintf("%.0f", n.Ops), n.Clients, micros(n.P50), micros(n.P99),
			size(n.Memory), size(n.Disk), size(n.Hints))
	}
	commands := newTable("COMMAND", "CALLS/S", "TIME", "P99", "SHARE")
	for _, c := range a.Commands {
		commands.row(c.Command, fmt.Sprintf("%.1f", c.Calls), micros(int64(c.Micros)), micros(c.P99), percent(c.Share))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %.0f commands per second, %s\n\n",
		plural(len(a.Nodes), "node"), total, plural(int(clients), "client"))
	_ = nodes.write(&b) // a Builder never fails
	b.WriteString("\n")
	_ = commands.write(&b)
	out := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	if height > 0 && len(out) > height {
		out = out[:height]
	}
	for i, line := range out {
		if runes := []rune(line); width > 0 && len(runes) > width {
			out[i] = string(runes[:width])
		}
	}
	return out
}

// micros formats a number of microseconds.
func micros(n int64) string {
	switch {
	case n == 0:
		return ""
	case n < 10_000:
		return fmt.Sprintf("%dµs", n)
	default:
		return (time.Duration(n) * time.Microsecond).Round(time.Millisecond).String()
	}
}

// compare computes the activity between two samples.
func compare(before, after *sample) *topResult {
	out := &topResult{Seconds: after.at.Sub(before.at).Seconds(), Nodes: []topNode{}, Commands: []topCommand{}}
	commands := map[string]*usage{}
	for i := range after.nodes {
		now := &after.nodes[i]
		n := topNode{Node: now.ID, Address: now.address(), Error: errorText(now.err)}
		if now.err == nil {
			n.Clients, n.Memory = int64(number(now.info, "connected_clients")), int64(number(now.info, "used_memory"))
			n.Disk, n.Hints = int64(number(now.info, "disk_bytes")), int64(number(now.info, "hints_bytes"))
			all := &usage{}
			then := before.of(now.ID)
			for name, u := range now.commands {
				d := u.since(then.commands[name])
				all.add(d)
				if commands[name] == nil {
					commands[name] = &usage{}
				}
				commands[name].add(d)
			}
			n.Ops, n.P50, n.P99 = float64(all.calls)/out.Seconds, all.percentile(50), all.percentile(99)
		}
		out.Nodes = append(out.Nodes, n)
	}
	total := int64(0)
	for _, u := range commands {
		total += u.micros
	}
	for name, u := range commands {
		if u.calls > 0 {
			out.Commands = append(out.Commands, topCommand{
				Command: name, Calls: float64(u.calls) / out.Seconds, Micros: float64(u.micros) / float64(u.calls),
				P99:   u.percentile(99),
				Share: float64(u.micros) / float64(max(1, total)),
			})
		}
	}
	slices.SortFunc(out.Commands, func(a, b topCommand) int {
		return cmp.Or(cmp.Compare(b.Share, a.Share), cmp.Compare(b.Calls, a.Calls),
			strings.Compare(a.Command, b.Command))
	})
	return out
}
