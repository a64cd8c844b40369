// Command bench measures Kindred against redis-server and a Redis Cluster on the same machine, in one run.
//
// All systems run at the same time and are measured in turns, so that what else the machine does meets all of them. Every
// figure is the median of the repeats. Results go to figures.md and figures.svg in the output directory; what bounds the
// figures is told in NOTES.md, which is written by hand and becomes part of the results.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

type settings struct {
	short   bool
	repeats int
	out     string
	kindred string
	base    int
	only    string
	types   bool
	strings bool
	costs   bool
	// messages is to print only these.
	messages bool
	// tls is to print only what goes over TLS, and parts what changes parts of strings.
	tls   bool
	parts bool
	// stalls is to print only how long commits take.
	stalls bool
	// recoveries is to measure only these; part is by what the figures of their loads are divided.
	recoveries bool
	faults     bool // to measure only these
	growth     bool
	part       int
	peers      []*system // that the user runs
}

func main() {
	var s settings
	flag.BoolVar(&s.short, "short", false, "a smoke run: few requests, one repeat, results to a temporary directory")
	flag.IntVar(&s.repeats, "repeats", 3, "how often each row is measured")
	flag.StringVar(&s.out, "out", "docs", "where the results go")
	flag.StringVar(&s.kindred, "kindred", "bin/kindred", "the binary to measure")
	flag.IntVar(&s.base, "port", 21000, "the first of the ports to use")
	flag.StringVar(&s.only, "only", "", "measure only rows and faults whose name contains this")
	flag.BoolVar(&s.types, "types", false, "measure only the table of data types")
	flag.BoolVar(&s.strings, "strings", false, "measure only PING, SET and GET, and memory")
	flag.BoolVar(&s.costs, "costs", false, "print what commands cost on collections of a thousand and of a million elements, and nothing else")
	flag.BoolVar(&s.messages, "messages", false, "print how fast messages get to subscribers, and nothing else; -only chooses among the rows")
	flag.BoolVar(&s.parts, "parts", false, "print what changes of parts of strings cost, short ones and long ones, and nothing else")
	flag.BoolVar(&s.stalls, "stalls", false, "print how long commits take at full load, and nothing else")
	flag.BoolVar(&s.tls, "tls", false, "print how fast SET and GET are over TLS, and nothing else")
	flag.BoolVar(&s.recoveries, "recoveries", false, "measure only the recoveries; -only chooses among them")
	flag.BoolVar(&s.faults, "faults", false, "measure only what clients notice of faults; -only chooses among them")
	flag.BoolVar(&s.growth, "growth", false, "print what commands cost with ten times the clients, elements and keys, and nothing else")
	flag.IntVar(&s.part, "part", 1, "measure growth and recoveries with this part of the keys and hints: 10 is a tenth")
	flag.Func("peer", "compare one node, and three, with a further server, NAME=HOST:PORT, that keeps what it is given; again for more", func(text string) error {
		peer, err := parsePeer(text)
		s.peers = append(s.peers, peer)
		return err
	})
	flag.Parse()
	if err := run(s); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(s settings) (err error) {
	if s.short {
		s.repeats, s.part = 1, 50
		if s.out, err = os.MkdirTemp("", "kindred-bench-results"); err != nil {
			return err
		}
	}
	dir, err := os.MkdirTemp("", "kindred-bench")
	if err != nil {
		return err
	}
	f := &fleet{settings: s, dir: dir}
	defer f.close()
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-interrupted
		f.close()
		os.Exit(1)
	}()
	switch {
	case s.costs:
		return f.measureCosts()
	case s.messages:
		return f.measureMessages(os.Stdout)
	case s.tls:
		return f.measureTLS(os.Stdout)
	case s.parts:
		return f.measureParts(os.Stdout)
	case s.stalls:
		return f.measureStalls(os.Stdout)
	case s.growth:
		g, err := f.measureGrowth()
		reportGrowth(os.Stdout, g)
		return err
	}
	return f.measurePage()
}

// page is all that figures.md has.
type page struct {
	results    []result
	memory     memoryResult
	growth     growthResult
	faults     []faultResult
	recoveries []recovery
	limits     []limit
	sections   string
}

// measurePage measures those parts of the page that are asked for, and writes it.
func (f *fleet) measurePage() (err error) {
	var p page
	switch {
	case f.recoveries:
		p.recoveries, err = f.measureRecoveries()
		return errors.Join(err, report(f.settings, p))
	case f.faults:
		p.faults, err = f.measureFaults()
		return errors.Join(err, report(f.settings, p))
	}
	if err := f.start(); err != nil {
		return err
	}
	if p.results, err = f.measure(); err != nil {
		return err
	}
	// What was measured is reported also when something behind it fails.
	var failed [6]error
	if !f.types {
		p.memory, failed[0] = f.measureMemory()
	}
	if f.stop(); !f.types && !f.strings {
		p.faults, failed[1] = f.measureFaults()
		p.recoveries, failed[2] = f.measureRecoveries()
		p.limits, failed[3] = f.measureLimits()
		if f.only == "" {
			p.growth, failed[4] = f.measureGrowth()
			p.sections, failed[5] = f.measureSections()
		}
	}
	return errors.Join(errors.Join(failed[:]...), report(f.settings, p))
}
