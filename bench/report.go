package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// methodText describes the method. Its argument is the number of repeats.
const methodText = "Loads run `redis-benchmark -c 50 -d 100 -r 1000000`, with 100-byte values. Figures are medians\n" +
	"of %d repeats that alternate with the peers, and the ratio is the median of the per-repeat ratios\n" +
	"to the fastest. All sides log writes to disk and sync once a second (`appendonly yes`, `appendfsync\n" +
	"everysec`). Each measurement starts when no server has background work left, and the background\n" +
	"work that it causes counts towards its CPU time.\n\n"

const introduction = "# Figures\n" +
	"This page compares speed and memory use with Redis, Valkey, Kvrocks and etcd. The tables are from\n" +
	"one run of `make bench`, on %s:\n%s\n%s\n" +
	"Aims are in parentheses, and a figure that meets such an aim is bold. A ratio is the median over the\n" +
	"repeats, so it can differ from the quotient of the medians above it. P1 and P16 are pipeline depths.\n" +
	"[Benchmarking](benchmarking.md#the-brief-form) describes the loads.\n" +
	"[Performance](performance.md) explains what bounds the figures, and has further measurements.\n"

// report writes figures.md and, if there are rows, figures.svg.
func report(s settings, peers programs, p page) error {
	if err := os.MkdirAll(s.out, 0o755); err != nil {
		return err
	}
	var b strings.Builder
	fmt.Fprintf(&b, introduction, time.Now().UTC().Format(time.DateOnly), machine(), missingText(peers.missing))
	b.WriteString(p.sections)
	if len(p.results) > 0 {
		own := reportAllRows(&b, s, peers, p)
		if err := os.WriteFile(filepath.Join(s.out, "figures.svg"), []byte(plot(own)), 0o644); err != nil {
			return err
		}
	}
	reportGrowth(&b, p.growth)
	b.WriteString("\n## Failures and recovery")
	reportFaults(&b, p.faults)
	reportRecoveries(&b, p.recoveries)
	b.WriteString("\n## Components\n\n| component baseline | operations /s |\n|---|--:|\n")
	for _, l := range p.limits {
		fmt.Fprintf(&b, "| %s | %.0f |\n", l.name, l.rate)
	}
	if err := os.WriteFile(filepath.Join(s.out, "figures.md"), []byte(b.String()), 0o644); err != nil {
		return err
	}
	fmt.Println("written:", filepath.Join(s.out, "figures.md"))
	return nil
}

// reportAllRows writes the tables of rows, and returns those to plot.
func reportAllRows(b *strings.Builder, s settings, peers programs, p page) []result {
	own, external, types := tablesOf(p.results)
	fmt.Fprintf(b, "\n## All commands\n"+methodText+"![ratios](figures.svg)\n\n", s.repeats)
	reportRows(b, own)
	if len(external) > 0 {
		b.WriteString("\nCompared with external servers (`-peer`), whose CPU time is not measured:\n\n")
		reportRows(b, external)
	}
	b.WriteString(
		"\nThe default list of redis-benchmark, collections of a million elements, transactions and scripts:\n\n")
	reportRows(b, types)
	m := p.memory
	fmt.Fprintf(b, "\n| memory | measured | target |\n|---|--:|--:|\n")
	fmt.Fprintf(b, "| %d idle connections, additional | %d MB | 250 MB |\n", m.connections, m.idle>>20)
	fmt.Fprintf(b, "| peak of the node in the rows above, no maxmemory | %d MB (%s %d) | – |\n",
		m.peakKindred>>20, peers.servers[0].name, m.peakRedis>>20)
	return own
}

// tablesOf splits the results into three tables: strings, comparisons with external servers, and data types.
func tablesOf(results []result) (own, external, types []result) {
	for _, r := range results {
		switch {
		case r.types:
			types = append(types, r)
		case r.against.external():
			external = append(external, r)
		default:
			own = append(own, r)
		}
	}
	return own, external, types
}

func reportRows(b *strings.Builder, results []result) {
	b.WriteString("| row | kindred /s | peer | peer /s | ratio | target | CPU µs, kindred | peer | " +
		"p50 / p99 / p99.9 ms, kindred | peer |\n")
	b.WriteString("|---|--:|---|--:|--:|--:|--:|--:|---|---|\n")
	for _, r := range results {
		target, cpu := "–", "–"
		if !r.against.external() {
			cpu = fmt.Sprintf("%.1f", r.peer.cpu)
		}
		if r.target > 0 {
			target = fmt.Sprintf("%.2f", r.target)
		}
		fmt.Fprintf(b, "| %s | %.0f | %s | %.0f | %.2f | %s | %.1f | %s | %s | %s |\n",
			r.name, r.kindred.rate, r.against.name,
			r.peer.rate, r.ratio, target, r.kindred.cpu, cpu, latencies(r.kindred), latencies(r.peer))
	}
}

func reportGrowth(w io.Writer, g growthResult) {
	if len(g.rows) == 0 {
		return
	}
	fmt.Fprint(w, "\n## Ten times the size\n"+
		"One node compared with another that has a tenth of the clients, elements or keys.\n"+
		"The target slowdown is at most 1.5.\n\n")
	fmt.Fprint(w, "| full scale | /s | at a tenth | slowdown | CPU µs | at a tenth |\n|---|--:|--:|--:|--:|--:|\n")
	for _, r := range g.rows {
		fmt.Fprintf(w, "| %s | %.0f | %.0f | %.2f | %.1f | %.1f |\n",
			r.name, r.kindred.rate, r.peer.rate, 1/r.ratio, r.kindred.cpu, r.peer.cpu)
	}
	if g.start > 0 {
		fmt.Fprintf(w, "\nWith %d keys the node has %d MB resident. After `kill -9` at full load it serves a GET "+
			"%.1f s after restart.\n", g.keys, g.resident>>20, g.start.Seconds())
	}
}

const faultsText = "\n%d clients of the other nodes alternately write and read their own keys, with pauses of %s,\n" +
	"and retry on errors. The p99.9 columns show reads / writes, with all nodes up and during the\n" +
	"fault. The peer is a Redis Cluster of 3+3 with cluster-node-timeout 5000.\n\n"

func reportFaults(b *strings.Builder, faults []faultResult) {
	fmt.Fprintf(b, faultsText, probeWorkers, probePause)
	b.WriteString("| fault | longest pause | target | errors | stale reads | p99.9 ms, healthy | during | " +
		"peer: longest pause | errors |\n")
	b.WriteString("|---|--:|--:|--:|--:|---|---|--:|--:|\n")
	for _, f := range faults {
		fmt.Fprintf(b, "| %s | %s | %s | %d | %d | %s | %s | %s | %d |\n",
			f.name, milliseconds(f.kindred.longest), milliseconds(f.target), f.kindred.errors,
			f.kindred.stale, tails(f.healthy), tails(f.kindred), milliseconds(f.peer.longest), f.peer.errors)
	}
}

func reportRecoveries(b *strings.Builder, recoveries []recovery) {
	b.WriteString("\nRecovery on three nodes, then four, with 100-byte values and the same clients on two of the " +
		"nodes.\nLost counts the keys that cannot be read through the recovered node.\n\n")
	b.WriteString("| recovery | amount | duration | target | moved | errors | lost | p99 ms, healthy | during |\n")
	b.WriteString("|---|---|--:|--:|--:|--:|--:|---|---|\n")
	for _, r := range recoveries {
		target, moved, healthy, during := "–", "–", "–", "–"
		if r.target > 0 {
			target = fmt.Sprintf("%.0f s", r.target.Seconds())
		}
		if r.moved > 0 {
			moved = fmt.Sprintf("%d KB", r.moved>>10)
		}
		if r.ideal > 0 {
			moved = fmt.Sprintf("%.0f MB, %.2f × ideal, %.1f MB/s",
				float64(r.moved)/1e6, float64(r.moved)/float64(r.ideal),
				float64(r.moved)/1e6/r.took.Seconds())
		}
		if r.during.commands > 0 {
			healthy, during = p99s(r.healthy), p99s(r.during)
		}
		fmt.Fprintf(b, "| %s | %s | %.1f s | %s | %s | %d | %d | %s | %s |\n",
			r.name, r.amount, r.took.Seconds(), target, moved,
			r.during.errors, r.lost, healthy, during)
	}
}

func p99s(s probeResult) string {
	return fmt.Sprintf("%.1f / %.1f", inMilliseconds(s.reads99), inMilliseconds(s.writes99))
}

func inMilliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func milliseconds(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }

func tails(s probeResult) string {
	return fmt.Sprintf("%.1f / %.1f", inMilliseconds(s.reads), inMilliseconds(s.writes))
}

func latencies(f figures) string { return fmt.Sprintf("%.2f / %.2f / %.2f", f.p50, f.p99, f.p999) }

func cpuModel() string {
	b, _ := os.ReadFile("/proc/cpuinfo")
	for line := range strings.Lines(string(b)) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return "unknown processor"
}

// machine describes where the figures are measured.
func machine() string {
	return fmt.Sprintf("%s, %d processors shared by servers and client, %s.",
		cpuModel(), runtime.NumCPU(), runtime.Version())
}

// plot draws the ratios as bars, with a tick at each target.
func plot(results []result) string {
	const left, width, bar, gap, top = 330, 420, 18, 8, 46
	scale := 1.2
	for _, r := range results {
		scale = max(scale, r.ratio*1.05)
	}
	x := func(v float64) float64 { return left + width*v/scale }
	height := top + len(results)*(bar+gap) + 30
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" `+
		`font-size="12">`, left+width+60, height)
	fmt.Fprintf(&b, `<rect width="100%%" height="100%%" fill="#ffffff"/>`)
	fmt.Fprintf(&b, `<text x="10" y="20" font-size="14" font-weight="bold" fill="#222">Throughput of Kindred `+
		`relative to its peer</text>`)
	fmt.Fprintf(&b, `<text x="10" y="36" fill="#555">1.0 = the peer; the tick is the target</text>`)
	for v := 0.0; v <= scale; v += 0.5 {
		fmt.Fprintf(&b, `<line x1="%.1f" y1="%d" x2="%.1f" y2="%d" stroke="#ddd"/>`, x(v), top-4, x(v), height-22)
		fmt.Fprintf(&b, `<text x="%.1f" y="%d" text-anchor="middle" fill="#555">%.1f</text>`, x(v), height-8, v)
	}
	for i, r := range results {
		y := top + i*(bar+gap)
		color := "#2a78b5"
		if r.target > 0 && r.ratio < r.target {
			color = "#c66a1f"
		}
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end" fill="#222">%s</text>`, left-8, y+bar-5, r.name)
		fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%.1f" height="%d" fill="%s"/>`,
			left, y, x(r.ratio)-left, bar, color)
		fmt.Fprintf(&b, `<text x="%.1f" y="%d" fill="#222">%.2f</text>`, x(r.ratio)+4, y+bar-5, r.ratio)
		if r.target > 0 {
			fmt.Fprintf(&b, `<line x1="%.1f" y1="%d" x2="%.1f" y2="%d" stroke="#111" stroke-width="2"/>`,
				x(r.target), y-2, x(r.target), y+bar+2)
		}
	}
	b.WriteString("</svg>\n")
	return b.String()
}
