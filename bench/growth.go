package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

// growthResult shows how the cost of commands changes at ten times the scale.
type growthResult struct {
	rows     []result // the peer is a node at a tenth of the scale
	keys     int
	resident int64         // with all keys loaded
	start    time.Duration // from restart to the first read, after kill -9 under load
}

// grown is a node and the scale at which it is measured.
type grown struct {
	*system
	keys, members, clients int
}

// measureGrowth alternates between two nodes, one with ten times the clients, members and keys of the other.
func (f *fleet) measureGrowth() (g growthResult, err error) {
	var nodes [2]grown
	for i, share := range []int{1, 10} {
		s, err := f.startNode(f.settings.kindred, f.base+220+i, "--maxclients", "11000")
		defer s.stop()
		if err != nil {
			return g, err
		}
		nodes[i] = grown{s, f.scale(10_000_000) / share, f.scale(1_000_000) / share, f.scale(10_000) / share}
	}
	for _, rowsOf := range []func([2]grown) ([]row, error){f.clientRows, f.memberRows, f.keyRows} {
		rows, err := rowsOf(nodes)
		if err != nil {
			return g, err
		}
		results, err := f.measureRows(rows, nodes[0].system, nodes[1].system)
		g.rows = append(g.rows, results...)
		if err != nil {
			return g, err
		}
	}
	g.keys = nodes[0].keys
	g.resident, err = nodes[0].memory("VmRSS")
	if err == nil {
		g.start, err = f.crashAndStart(nodes[0].system, g.keys, crashOfKeys)
	}
	return g, err
}

// tenfold returns a row whose load depends on each node's scale.
func tenfold(name string, nodes [2]grown, loadOf func(grown) load) row {
	return row{
		name: name, load: loadOf(nodes[0]), peerLoad: new(loadOf(nodes[1])),
		kindred: side{system: nodes[0].system, port: nodes[0].port},
		peers:   []side{{system: nodes[1].system, port: nodes[1].port}},
	}
}

func (f *fleet) clientRows(nodes [2]grown) (rows []row, _ error) {
	for _, test := range []string{"set", "get"} {
		rows = append(rows, tenfold(fmt.Sprintf("%s P1, %d clients", strings.ToUpper(test), nodes[0].clients),
			nodes, func(n grown) load {
				return load{test: test, pipeline: 1, requests: f.scale(150_000), clients: n.clients, random: 10_000}
			}))
	}
	return rows, nil
}

func (f *fleet) memberRows(nodes [2]grown) (rows []row, _ error) {
	for _, n := range nodes {
		if err := fillCollections(n.port, "large", n.members); err != nil {
			return nil, err
		}
	}
	for _, c := range largeCollections {
		command := strings.Fields(strings.ReplaceAll(c.command, "__data__", strings.Repeat("x", 100)))
		rows = append(rows,
			tenfold(fmt.Sprintf("%s P16, %d elements", command[0], nodes[0].members), nodes, func(n grown) load {
				return load{command: command, pipeline: 16, requests: f.scale(100_000), clients: 50, random: n.members}
			}))
	}
	return rows, nil
}

func (f *fleet) keyRows(nodes [2]grown) (rows []row, _ error) {
	for _, n := range nodes {
		if err := errors.Join(flushAll(n.system), fill(n.port, n.keys, writeKeys)); err != nil {
			return nil, err
		}
	}
	for _, test := range []string{"get", "set"} {
		rows = append(rows,
			tenfold(fmt.Sprintf("%s P16, %d keys", strings.ToUpper(test), nodes[0].keys), nodes, func(n grown) load {
				return load{test: test, pipeline: 16, requests: f.scale(600_000), clients: 50, random: n.keys}
			}))
	}
	return rows, nil
}

// crashLoad has the commands that write a random item, read one that is appended to them, and count all.
type crashLoad struct {
	write       []string
	read, count []any
}

var (
	crashOfKeys   = crashLoad{[]string{"SET", "key:__rand_int__", value}, []any{"GET"}, []any{"DBSIZE"}}
	crashOfFields = crashLoad{
		[]string{"HSET", "hash", "key:__rand_int__", value}, []any{"HGET", "hash"}, []any{"HLEN", "hash"},
	}
)

// crashAndStart kills the node after a write load, and returns the time from restart to the first read. It fails if any
// item is missing.
func (f *fleet) crashAndStart(s *system, items int, data crashLoad) (time.Duration, error) {
	writes := load{command: data.write, pipeline: 16, requests: f.scale(1_000_000), clients: 50, random: items}
	if _, err := writes.run(s, s.port, false); err != nil {
		return 0, err
	}
	if err := s.processes[0].kill(); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := f.relaunch(s); err != nil {
		return 0, err
	}
	c, ctx := connect(s.port), context.Background()
	defer c.Close()
	read := c.Do(ctx, append(data.read, numbered(items-1))...).Err()
	took := time.Since(began)
	found, err := c.Do(ctx, data.count...).Int()
	if err == nil && found != items {
		err = fmt.Errorf("%d of %d items are there after a crash", found, items)
	}
	return took, errors.Join(read, err)
}

// relaunch starts the process of a single server again, after it has ended.
func (f *fleet) relaunch(s *system) error {
	ended := s.processes[0]
	p, err := f.launch(filepath.Dir(ended.log), s.port, ended.cmd.Path, ended.cmd.Args[1:]...)
	if err == nil {
		s.processes[0] = p
	}
	return err
}
