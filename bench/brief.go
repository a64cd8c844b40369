package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A contest is one section of the brief form. Contestants take turns: each turn starts fresh servers, measures, and
// kills them. So no contestant's deferred work falls into another's turn, and no time goes into waiting for it.
type contest struct {
	title       string
	contestants []contestant
	rounds      []round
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
}

// contests are the sections that -sections selects from.
var contests = map[string]func(*fleet) contest{
	"one": (*fleet).oneNode, "three": (*fleet).threeNodes, "external": (*fleet).externalServers,
	"memory": (*fleet).residentSize, "cache": (*fleet).evictingCache,
	"disk": (*fleet).beyondMemory, "restart": (*fleet).restartTime,
	"locks": (*fleet).serialLocks, "failover": (*fleet).serialFailover,
}

// briefSections take ten minutes together; each of longSections takes several.
const (
	briefSections = "one,three,external,memory,cache"
	longSections  = "disk,restart,locks,failover"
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
		for turn := 0; turn < repeats*len(scores) && len(r) > 0; turn++ {
			// Each repeat begins with the next contestant, in case the machine slows down during the run.
			s := scores[(turn+turn/len(scores))%len(scores)]
			if err := f.takeTurn(s.contestant, r, s.figures[first:]); err != nil {
				return "", fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	if len(columns) == 0 {
		return "", nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "## %s\nMeasured on %s, repeats: %d. %s\n%s",
		c.title, time.Now().UTC().Format(time.DateOnly), repeats, machine(), f.missingText())
	printTables(&b, columns, scores)
	return b.String(), nil
}

// takeTurn runs a round on fresh servers, and appends each step's figure to its series.
func (f *fleet) takeTurn(c contestant, r round, series [][]float64) (err error) {
	defer func() { err = errors.Join(err, f.clear()) }()
	began := time.Now()
	s, err := c.start()
	if err != nil {
		return err
	}
	progress := fmt.Sprintf("%-24s", c.name)
	for i, step := range r {
		figure, err := step.measure(s)
		if err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		series[i] = append(series[i], figure)
		progress += fmt.Sprintf(" %s %.*f,", step.name, step.digits, figure)
	}
	fmt.Fprintf(os.Stderr, "%s in %.1f s\n", progress, time.Since(began).Seconds())
	return nil
}

// kindreds returns the program under test as a contestant, and the one from -before.
func (f *fleet) kindreds(suffix string, aim float64, start func(path string) (*system, error)) (all []contestant) {
	for _, p := range []program{{"Kindred", f.settings.kindred}, {"before", f.before}} {
		if p.path != "" {
			all = append(all,
				contestant{name: p.name + suffix, aim: aim, start: func() (*system, error) { return start(p.path) }})
		}
	}
	return all
}

// singleNodes is kindreds for one node with the given directives.
func (f *fleet) singleNodes(suffix string, aim float64, more ...string) []contestant {
	return f.kindreds(suffix, aim, func(path string) (*system, error) { return f.startNode(path, f.base+100, more...) })
}

// singleServer returns one Redis or Valkey as a peer.
func (f *fleet) singleServer(p program, more ...string) contestant {
	start := func() (*system, error) { return f.startServer(p, f.base, more...) }
	return contestant{name: p.name, peer: true, start: start}
}

// rate returns a step that measures the requests per second of a load from 50 clients.
func (f *fleet) rate(table, name string, aim float64, l load) step {
	// redis-benchmark reports no rate for a run of less than a millisecond.
	l.clients, l.requests = 50, max(f.scale(l.requests), 250*l.pipeline)
	return step{column{table: table, name: name, aim: aim}, func(s *system) (float64, error) {
		o, err := l.run(s, s.port, s.cluster)
		return o.rate, err
	}}
}

// after returns the step with a preparation.
func (s step) after(prepare func(*system) error) step {
	return step{s.column, func(on *system) (float64, error) {
		if err := prepare(on); err != nil {
			return 0, err
		}
		return s.measure(on)
	}}
}
