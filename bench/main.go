// Command bench compares Kindred with Redis, Valkey and a Redis Cluster on the same machine.
//
// All systems run at the same time and are measured alternately, so that background noise affects them equally. Every
// figure is the median of the repeats. The results go to figures.md in the output directory.
// docs/benchmarking.md describes the loads, and docs/performance.md explains the results; neither is generated.
//
// With -brief it prints only the main tables, in ten minutes: see brief.go.
//
// Start reading at rows.go for the workloads, measure.go for the method and report.go for the output.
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
	// allRows adds the tables that types and strings select to the page.
	allRows bool
	// messages selects only the Pub/Sub table.
	messages bool
	// tls and parts select only the TLS table and the table of partial string operations.
	tls   bool
	parts bool
	// stalls selects only the table of commit stalls.
	stalls bool
	// recoveries, faults and growth each select only that table. part divides the size of their loads.
	recoveries bool
	faults     bool
	growth     bool
	part       int
	peers      []*system // external servers, from -peer
	// brief selects the brief form, which the fields below configure.
	brief    bool
	sections string
	before   string
	update   bool
}

func main() {
	var s settings
	flag.BoolVar(&s.short, "short", false, "a smoke run: few requests, one repeat, results to a temporary directory")
	flag.IntVar(&s.repeats, "repeats", 3, "number of times each row is measured")
	flag.StringVar(&s.out, "out", "docs", "output directory")
	flag.StringVar(&s.kindred, "kindred", "bin/kindred", "the binary to measure")
	flag.IntVar(&s.base, "port", 21000, "the first of the ports to use")
	flag.StringVar(&s.only, "only", "", "measure only rows and faults whose name contains this")
	flag.BoolVar(&s.types, "types", false, "measure only the table of data types")
	flag.BoolVar(&s.strings, "strings", false, "measure only PING, SET and GET, and memory")
	flag.BoolVar(&s.allRows, "rows", false, "also measure the rows of -strings and -types, which takes hours")
	flag.BoolVar(&s.costs, "costs", false, "print only the CPU time of commands on small and large collections")
	flag.BoolVar(&s.messages, "messages", false, "print only Pub/Sub throughput; -only filters the rows")
	flag.BoolVar(&s.parts, "parts", false, "print only the latency of partial string operations, by string length")
	flag.BoolVar(&s.stalls, "stalls", false, "print only commit latency at full load")
	flag.BoolVar(&s.tls, "tls", false, "print only SET and GET throughput over TLS")
	flag.BoolVar(&s.recoveries, "recoveries", false, "measure only the recoveries; -only filters them")
	flag.BoolVar(&s.faults, "faults", false, "measure only the effect of faults on clients; -only filters them")
	flag.BoolVar(&s.growth, "growth", false, "print only the cost of ten times the clients, elements and keys")
	flag.IntVar(&s.part, "part", 1, "divide the loads of -brief, growth and recoveries by this number")
	flag.BoolVar(&s.brief, "brief", false, "print only the main tables, in ten minutes; -only filters them")
	flag.StringVar(&s.sections, "sections", briefSections, "the sections of -brief; there are also "+longSections)
	flag.StringVar(&s.before, "before", "", "a second Kindred binary, as one more contestant of -brief")
	flag.BoolVar(&s.update, "update", false, "put the sections of -brief into figures.md in the output directory")
	const peerUsage = "also compare with an external server, NAME=HOST:PORT, which keeps the written data; repeatable"
	flag.Func("peer", peerUsage, func(text string) error {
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
	peers, err := findPrograms()
	if err != nil {
		return err
	}
	fmt.Fprint(os.Stderr, missingText(peers.missing))
	if s.short && s.brief {
		s.repeats, s.part, s.update = 1, 200, false
	} else if s.short {
		s.repeats, s.part = 1, 50
		s.out, err = os.MkdirTemp("", "kindred-bench-results")
		if err != nil {
			return err
		}
	}
	dir, err := os.MkdirTemp("", "kindred-bench")
	if err != nil {
		return err
	}
	f := &fleet{settings: s, programs: peers, dir: dir}
	defer f.close()
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-interrupted
		f.close()
		os.Exit(1)
	}()
	switch {
	case s.brief:
		return f.measureBrief(os.Stdout, s.sections)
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

// page holds the results that make up figures.md.
type page struct {
	results    []result
	memory     memoryResult
	growth     growthResult
	faults     []faultResult
	recoveries []recovery
	limits     []limit
	sections   string
}

// measurePage measures the selected parts of the page and writes it.
func (f *fleet) measurePage() (err error) {
	var p page
	switch {
	case f.recoveries:
		p.recoveries, err = f.measureRecoveries()
		return errors.Join(err, report(f.settings, f.programs, p))
	case f.faults:
		p.faults, err = f.measureFaults()
		return errors.Join(err, report(f.settings, f.programs, p))
	}
	// Report the results so far even if a later measurement fails.
	var failed [6]error
	if f.allRows || f.types || f.strings || f.short || f.only != "" {
		if err := f.start(); err != nil {
			return err
		}
		p.results, err = f.measure()
		if err != nil {
			return err
		}
		if !f.types {
			p.memory, failed[0] = f.measureMemory()
		}
		f.stop()
	}
	if !f.types && !f.strings {
		p.faults, failed[1] = f.measureFaults()
		p.recoveries, failed[2] = f.measureRecoveries()
		p.limits, failed[3] = f.measureLimits()
		if f.only == "" {
			p.growth, failed[4] = f.measureGrowth()
			p.sections, failed[5] = f.measureSections()
		}
	}
	return errors.Join(errors.Join(failed[:]...), report(f.settings, f.programs, p))
}
