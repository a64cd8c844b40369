package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A contest is one section of the brief form. Contestants take turns: each turn starts fresh servers, measures, and
// kills them. So no contestant's deferred work falls into another's turn, and no time goes into waiting for it.
type contest struct {
	title       string
	contestants []contestant
	peers       []peer // those that are contestants unless they are missing
	rounds      []round
	// interleaved runs the servers side by side, and takes turns at each step. The speed of a shared machine changes
	// within seconds, so rates are comparable only if they are measured in quick succession.
	interleaved bool
	once        bool   // the figures are not repeated
	skipped     string // why the contest cannot be held
}

// contestant is a program and its configuration.
type contestant struct {
	name  string
	peer  bool
	aim   float64 // replaces the aims for its ratios, unless 0
	start func() (*system, error)
}

// round is what one turn measures, in order.
type round []step

// step measures one column.
type step struct {
	column
	measure func(*system) (float64, error)
	// bursts, if above 1, is how often the contestants take turns at measure, which then returns a rate.
	bursts int
	// defersNothing means that the next turn need not wait for background work.
	defersNothing bool
}

// contests are the sections that -sections selects from.
var contests = map[string]func(*fleet) contest{
	"one": (*fleet).oneNode, "three": (*fleet).threeNodes, "external": (*fleet).externalServers,
	"memory": (*fleet).residentSize, "cache": (*fleet).evictingCache,
	"disk": (*fleet).beyondMemory, "hash": (*fleet).hashBeyondMemory, "restart": (*fleet).restartTime,
	"locks": (*fleet).serialLocks, "failover": (*fleet).serialFailover, "ordered": (*fleet).orderedWrites,
	"small": (*fleet).smallCollections, "reads": (*fleet).readsAcrossSlots, "mixed": (*fleet).mixedPipelines,
	"medium": (*fleet).mediumCollections,
}

// briefSections take ten minutes together; each of longSections takes several.
const (
	briefSections = "one,three,external,memory,cache"
	longSections  = "small,medium,disk,hash,restart,ordered,reads,mixed,locks,failover"
)

// measureBrief prints the given sections. It continues after a section that fails.
func (f *fleet) measureBrief(w io.Writer, sections string) (failed error) {
	names := strings.Split(sections, ",")
	for _, name := range names {
		if contests[name] == nil {
			return fmt.Errorf("no section %q: choose from %s,%s", name, briefSections, longSections)
		}
	}
	for _, name := range names {
		c := contests[name](f)
		if c.skipped != "" {
			fmt.Fprintf(w, "\n## %s\nNot measured: %s.\n", c.title, c.skipped)
			continue
		}
		section, err := f.hold(c)
		if section != "" {
			fmt.Fprint(w, "\n", section)
		}
		if section != "" && f.update {
			err = updatePage(filepath.Join(f.out, "figures.md"), section)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", name, err))
		}
	}
	return failed
}

func updatePage(path, section string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(withSection(string(page), section)), 0o644)
}

// hold measures the tables of a contest that -only selects, and returns its section, or "" if there are none.
func (f *fleet) hold(c contest) (string, error) {
	repeats := f.repeats
	if c.once {
		repeats = 1
	}
	together := 1
	if c.interleaved {
		together = len(c.contestants)
	}
	var columns []column
	scores := make([]score, len(c.contestants))
	for _, r := range c.rounds {
		r = slices.DeleteFunc(r, func(s step) bool { return !strings.Contains(s.table, f.only) })
		first := len(columns)
		for _, s := range r {
			columns = append(columns, s.column)
		}
		for i := range scores {
			scores[i] = score{c.contestants[i], append(scores[i].figures, make([][]float64, len(r))...)}
		}
		for repeat := 0; repeat < repeats && len(r) > 0; repeat++ {
			// Each repeat begins with the next contestant, in case the machine slows down during the run.
			order := slices.Concat(scores[repeat%len(scores):], scores[:repeat%len(scores)])
			for group := range slices.Chunk(order, together) {
				if err := f.runRound(group, r, first); err != nil {
					return "", err
				}
			}
		}
	}
	if len(columns) == 0 {
		return "", nil
	}
	var b strings.Builder
	b.WriteString(f.heading(c, repeats))
	printTables(&b, columns, scores)
	return b.String(), nil
}

// heading returns the lines above the tables of a contest.
func (f *fleet) heading(c contest, repeats int) string {
	return fmt.Sprintf("## %s\nMeasured on %s, repeats: %d. %s\n%s",
		c.title, time.Now().UTC().Format(time.DateOnly), repeats, machine(), missingText(f.missingOf(c.peers)))
}

// runRound runs a round on fresh servers of some contestants, and appends each step's figures to their series, which
// begin at an index.
func (f *fleet) runRound(group []score, r round, first int) (err error) {
	defer func() { err = errors.Join(err, f.clear()) }()
	systems := make([]*system, len(group))
	for i, c := range group {
		if systems[i], err = c.start(); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	for k, step := range r {
		figures, err := step.inTurns(systems)
		if err != nil {
			return err
		}
		progress := fmt.Sprintf("%-16s", step.name)
		for i, c := range group {
			c.figures[first+k] = append(c.figures[first+k], figures[i])
			progress += fmt.Sprintf(" %s: %.*f", c.name, step.digits, figures[i])
		}
		fmt.Fprintln(os.Stderr, progress)
	}
	return nil
}

// inTurns returns the figure of each system.
func (s step) inTurns(systems []*system) (figures []float64, err error) {
	measure, samples := s.measure, make([][]float64, len(systems))
	if len(systems) > 1 && !s.defersNothing {
		measure = s.measureAndPause
	}
	for range max(s.bursts, 1) {
		for i, on := range systems {
			figure, err := measure(on)
			if err != nil {
				return nil, fmt.Errorf("%s: %s: %w", on.name, s.name, err)
			}
			samples[i] = append(samples[i], figure)
		}
	}
	for _, bursts := range samples {
		figures = append(figures, overall(bursts))
	}
	return figures, nil
}

// overall returns the rate over several bursts of equal size. Unlike a median, it includes those that met a checkpoint.
func overall(rates []float64) float64 {
	if len(rates) == 1 {
		return rates[0]
	}
	seconds := 0.0
	for _, rate := range rates {
		seconds += 1 / rate
	}
	return float64(len(rates)) / seconds
}

// measureAndPause keeps a system's deferred work out of the others' turns. A single server is stopped until its next
// step. A cluster would take that for a failure, so it finishes the work instead.
func (s step) measureAndPause(on *system) (float64, error) {
	if len(on.processes) != 1 {
		figure, err := s.measure(on)
		return figure, errors.Join(err, on.settle(1))
	}
	group := -on.processes[0].cmd.Process.Pid // Redis rewrites its AOF in a child
	resumed := syscall.Kill(group, syscall.SIGCONT)
	figure, err := s.measure(on)
	return figure, errors.Join(resumed, err, syscall.Kill(group, syscall.SIGSTOP))
}

// starter starts a build of Kindred on up to ten ports.
type starter func(path string, port int) (*system, error)

// kindreds returns the program under test as a contestant, and the one from -before.
func (f *fleet) kindreds(suffix string, aim float64, start starter) (all []contestant) {
	for i, p := range []program{{"Kindred", f.settings.kindred}, {"before", f.before}} {
		if p.path != "" {
			at := func() (*system, error) { return start(p.path, f.base+110+10*i) }
			all = append(all, contestant{name: p.name + suffix, aim: aim, start: at})
		}
	}
	return all
}

// singleNodes is kindreds for one node with the given directives.
func (f *fleet) singleNodes(suffix string, aim float64, more ...string) []contestant {
	return f.kindreds(suffix, aim, func(path string, port int) (*system, error) {
		return f.startNode(path, port, more...)
	})
}

// singleServer returns one Redis or Valkey as a peer.
func (f *fleet) singleServer(p program, more ...string) contestant {
	start := func() (*system, error) { return f.startServer(p, f.base+slices.Index(f.servers, p), more...) }
	return contestant{name: p.name, peer: true, start: start}
}

// rate returns a step that measures the requests per second of a load from 50 clients.
func (f *fleet) rate(table, name string, aim float64, l load) step {
	// redis-benchmark reports no rate for a run of less than a millisecond.
	l.clients, l.requests = 50, max(f.scale(l.requests), 250*l.pipeline)
	return step{column: column{table: table, name: name, aim: aim}, measure: func(s *system) (float64, error) {
		o, err := l.run(s, s.port, s.cluster)
		return o.rate, err
	}}
}

// rateInBursts is rate with the requests divided over several turns, so that a slow second of the machine affects all
// contestants alike.
func (f *fleet) rateInBursts(table, name string, aim float64, l load) step {
	bursts := max(1, 5/f.part)
	l.requests /= bursts
	s := f.rate(table, name, aim, l)
	s.bursts = bursts
	return s
}

// after returns the step with a preparation.
func (s step) after(prepare func(*system) error) step {
	return step{column: s.column, bursts: s.bursts, measure: func(on *system) (float64, error) {
		if err := prepare(on); err != nil {
			return 0, err
		}
		return s.measure(on)
	}}
}
