package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// row is one comparison: the same load on Kindred and on its peers, of which the fastest counts.
type row struct {
	name     string
	load     load
	kindred  side
	peers    []side
	peerLoad *load   // the peers' load, if it differs
	target   float64 // target ratio, or 0
	types    bool    // it belongs to the table of data types
}

// side is the destination of a load.
type side struct {
	system  *system
	port    int
	cluster bool
	prepare func() error // called before each run
}

// figures holds the medians of one side.
type figures struct {
	rate, p50, p99, p999 float64
	cpu                  float64 // CPU microseconds per command, over all server processes
}

type result struct {
	row
	against       *system // the fastest peer
	kindred, peer figures
	ratio         float64 // median of the per-repeat ratios
}

// readQuorum sets the default R on all three nodes.
func (f *fleet) readQuorum(r int) error {
	for i := range 3 {
		c := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", f.kindredThree.port-1000+i)})
		err := c.ConfigSet(context.Background(), "read-quorum", fmt.Sprint(r)).Err()
		c.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// measure measures all rows. The string rows come first, so that they do not compete with the background work caused
// by writing millions of collection elements.
func (f *fleet) measure() ([]result, error) {
	rows := f.rows()
	if len(rows) == 0 {
		return nil, nil
	}
	if err := f.warmUp(); err != nil {
		return nil, err
	}
	ofStrings := len(rows)
	if i := slices.IndexFunc(rows, func(r row) bool { return r.types }); i >= 0 {
		ofStrings = i
	}
	results, err := f.measureRows(rows[:ofStrings], f.systems()...)
	if err != nil || ofStrings == len(rows) {
		return results, err
	}
	if err := f.prepareTypes(rows[ofStrings:]); err != nil {
		return nil, err
	}
	ofTypes, err := f.measureRows(rows[ofStrings:], f.systems()...)
	return append(results, ofTypes...), err
}

// measureRows interleaves the repeats of all rows, so that changes in the machine's speed affect them equally. running
// lists the systems that share the machine.
func (f *fleet) measureRows(rows []row, running ...*system) ([]result, error) {
	samples := make([][][]figures, len(rows)) // by row, side and repeat
	for repeat := range f.repeats {
		for i, r := range rows {
			sides := append([]side{r.kindred}, r.peers...)
			if repeat == 0 {
				samples[i] = make([][]figures, len(sides))
			}
			for turn := range sides {
				// Rotate which side goes first, in case the machine slows down during the run.
				j, l := (turn+repeat)%len(sides), r.load
				if j > 0 && r.peerLoad != nil {
					l = *r.peerLoad
					l.clients = cmp.Or(l.clients, r.load.clients)
				}
				got, err := f.sample(l, &sides[j], running)
				if err != nil {
					return nil, err
				}
				samples[i][j] = append(samples[i][j], got)
			}
			sofar := r.resultOf(samples[i])
			fmt.Printf("%d/%d %-45s %9.0f against %9.0f  %.2f\n",
				repeat+1, f.repeats, r.name, sofar.kindred.rate, sofar.peer.rate, sofar.ratio)
		}
	}
	results := make([]result, len(rows))
	for i, r := range rows {
		results[i] = r.resultOf(samples[i])
	}
	return results, nil
}

// resultOf compares Kindred's samples, which come first, with those of the peer with the highest median rate.
func (r row) resultOf(samples [][]figures) result {
	fastest := 1
	for i := 2; i < len(samples); i++ {
		if medians(samples[i]).rate > medians(samples[fastest]).rate {
			fastest = i
		}
	}
	var ratios []float64
	for i, ours := range samples[0] {
		ratios = append(ratios, ours.rate/samples[fastest][i].rate)
	}
	return result{
		row: r, against: r.peers[fastest-1].system, kindred: medians(samples[0]), peer: medians(samples[fastest]),
		ratio: median(ratios),
	}
}

// warmUp populates every system, so that reads find values and files have reached their size.
func (f *fleet) warmUp() error {
	l := load{test: "set", pipeline: 16, requests: 1_500_000, clients: 50}
	if f.short {
		l.requests = 20_000
	}
	for _, s := range f.systems() {
		if _, err := l.run(s, s.port, s.cluster); err != nil {
			return err
		}
	}
	return nil
}

func (f *fleet) sample(l load, s *side, running []*system) (figures, error) {
	if s.prepare != nil {
		if err := s.prepare(); err != nil {
			return figures{}, err
		}
		defer func() { _ = f.readQuorum(2) }()
	}
	if f.short {
		running = nil // the figures of a smoke run do not matter
	}
	if err := awaitIdle(running); err != nil {
		return figures{}, err
	}
	before, err := s.system.cpu()
	if err != nil {
		return figures{}, err
	}
	o, err := l.run(s.system, s.port, s.cluster)
	if err != nil {
		return figures{}, err
	}
	// Charge deferred background work to the commands that caused it.
	if err := s.system.settle(1); err != nil {
		return figures{}, err
	}
	after, err := s.system.cpu()
	if err != nil {
		return figures{}, err
	}
	cpu := float64(after-before) / float64(time.Microsecond) / float64(l.requests)
	return figures{rate: o.rate, p50: o.p50, p99: o.p99, p999: o.p999, cpu: cpu}, nil
}

func medians(samples []figures) figures {
	of := func(pick func(figures) float64) float64 {
		values := make([]float64, len(samples))
		for i, s := range samples {
			values[i] = pick(s)
		}
		return median(values)
	}
	return figures{
		rate: of(func(f figures) float64 { return f.rate }), p50: of(func(f figures) float64 { return f.p50 }),
		p99: of(func(f figures) float64 { return f.p99 }), p999: of(func(f figures) float64 { return f.p999 }),
		cpu: of(func(f figures) float64 { return f.cpu }),
	}
}
