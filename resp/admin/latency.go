package admin

import (
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

func latencySpec() command.Spec {
	const flags = command.Admin | command.NoScript | command.Loading | command.Stale
	nodes := func(policy string) []string {
		return []string{"nondeterministic_output", "request_policy:all_nodes", "response_policy:" + policy}
	}
	return command.Spec{
		Name: "latency", Arity: -2, Group: "server", Since: "2.8.13", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about latency. Command latencies are recorded, events are not.",
		Subcommands: []command.Spec{
			{
				Name: "doctor", Arity: 2, Flags: flags, Tips: nodes("special"), Group: "server",
				Since: "2.8.13", Complexity: "O(1)",
				Summary: "Explains where to find latency statistics.", Local: latencyDoctor,
			},
			{
				Name: "graph", Arity: 3, Flags: flags, Tips: nodes("special"), Group: "server",
				Since: "2.8.13", Usage: "<event>",
				Complexity: "O(1)", Summary: "Not supported: no events are recorded.", Local: latencyGraph,
			},
			{
				Name: "histogram", Arity: -2, Flags: flags, Tips: nodes("special"), Group: "server", Since: "7.0.0",
				Usage:      "[<command> ...]",
				Complexity: "O(N) where N is the number of commands with latency information being retrieved.",
				Summary:    "Returns cumulative latency histograms of commands.", MayWait: latencyHistogram,
			},
			{
				Name: "history", Arity: 3, Flags: flags, Tips: nodes("special"), Group: "server",
				Since: "2.8.13", Usage: "<event>",
				Complexity: "O(1)", Summary: "Returns nothing: no events are recorded.", Local: emptyArray,
			},
			{
				Name: "latest", Arity: 2, Flags: flags, Tips: nodes("special"), Group: "server", Since: "2.8.13",
				Complexity: "O(1)", Summary: "Returns nothing: no events are recorded.", Local: emptyArray,
			},
			{
				Name: "reset", Arity: -2, Flags: flags,
				Tips:  []string{"request_policy:all_nodes", "response_policy:agg_sum"},
				Group: "server", Since: "2.8.13", Usage: "[<event> ...]", Complexity: "O(1)",
				Summary: "Returns 0: no events are recorded.", Local: latencyReset,
			},
			command.HelpSpec("2.8.13", "server", 0),
		},
	}
}

func latencyDoctor(r *command.Request) {
	r.Reply.Verbatim("txt", "Latency events are not kept. INFO latencystats shows the percentiles of each command.\n")
}

func latencyGraph(r *command.Request) {
	r.Fail("ERR No samples available for event '" + command.Quoted(r.Args[2]) + "'")
}

func latencyReset(r *command.Request) { r.Reply.Int(0) }

// LATENCY HISTOGRAM [command ...] → {command: {calls: n, histogram_usec: {microseconds: cumulative calls ...}} ...}
//
// A container command includes its subcommands. Commands that have not run are omitted.
func latencyHistogram(r *command.Request) {
	requested := r.Handler.Table().All
	if len(r.Args) > 2 {
		requested = nil
		for _, name := range r.Args[2:] {
			if spec, ok := r.Handler.Table().Lookup(string(name)); ok {
				requested = append(requested, spec)
				for i := range spec.Subcommands {
					requested = append(requested, &spec.Subcommands[i])
				}
			}
		}
	}
	of := map[*command.Spec][]latencyCount{}
	var ran []*command.Spec
	for _, spec := range requested {
		if counts := cumulative(&r.Handler.Stats.Commands[spec.ID]); len(counts) > 0 {
			ran, of[spec] = append(ran, spec), counts
		}
	}
	r.Reply.Map(len(ran))
	for _, spec := range ran {
		writeHistogram(r.Reply, spec.FullName(), of[spec])
	}
}

func writeHistogram(w *resp.Writer, name string, counts []latencyCount) {
	w.BulkString(name)
	w.Map(2)
	w.BulkString("calls")
	w.Int(counts[len(counts)-1].calls)
	w.BulkString("histogram_usec")
	w.Map(len(counts))
	for _, c := range counts {
		w.Int(c.micros)
		w.Int(c.calls)
	}
}

// latencyCount is the number of calls that took at most micros microseconds.
type latencyCount struct{ micros, calls int64 }

// cumulative returns a command's cumulative histogram. As in Redis, bucket bounds double and empty buckets are omitted.
func cumulative(s *command.CommandStats) (counts []latencyCount) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Histogram == nil {
		return nil
	}
	bars := s.Histogram.Distribution()
	sum, last := int64(0), int64(0)
	for bound := int64(1024); len(bars) > 0; bound *= 2 {
		for len(bars) > 0 && bars[0].From <= bound {
			sum, bars = sum+bars[0].Count, bars[1:]
		}
		if sum > last {
			// the upper end of the bound's bar, which is 1/128 of it wide
			counts = append(counts, latencyCount{(bound + bound>>7 - 1) / 1000, sum})
			last = sum
		}
	}
	return counts
}
