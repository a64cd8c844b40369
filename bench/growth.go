package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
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
		s := &system{name: "kindred", port: f.base + 220 + i}
		nodes[i] = grown{s, f.scale(10_000_000) / share, f.scale(1_000_000) / share, f.scale(10_000) / share}
		defer s.stop()
		if err := f.startGrown(s); err != nil {
			return g, err
		}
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
		g.start, err = f.crashAndStart(nodes[0])
	}
	return g, err
}

func (f *fleet) startGrown(s *system) error {
	dir := filepath.Join(f.dir, fmt.Sprint("kindred-", s.port))
	p, err := f.launch(dir, s.port, f.settings.kindred,
		kindredArgs(s.port, filepath.Join(dir, "data"), "--maxclients", "11000")...)
	s.processes = []*process{p}
	return err
}

// tenfold returns a row whose load depends on each node's scale.
func tenfold(name string, nodes [2]grown, loadOf func(grown) load) row {
	return row{
		name: name, load: loadOf(nodes[0]), peerLoad: new(loadOf(nodes[1])),
		kindred: side{system: nodes[0].system, port: nodes[0].port},
		peer:    side{system: nodes[1].system, port: nodes[1].port},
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
		if err := n.fillKeys(); err != nil {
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

func (n grown) client() *redis.Client {
	return redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", n.port), ReadTimeout: time.Minute})
}

// numbered returns a key name in redis-benchmark's format.
func numbered(i int) string { return fmt.Sprintf("key:%012d", i) }

// fillKeys flushes the node and writes all its keys.
func (n grown) fillKeys() error {
	const atOnce = 1000
	c, ctx, value := n.client(), context.Background(), strings.Repeat("x", 100)
	defer c.Close()
	err := c.FlushAll(ctx).Err()
	for from := 0; from < n.keys && err == nil; from += atOnce {
		_, err = c.Pipelined(ctx, func(p redis.Pipeliner) error {
			for i := from; i < min(n.keys, from+atOnce); i++ {
				p.Set(ctx, numbered(i), value, 0)
			}
			return nil
		})
	}
	return err
}

// crashAndStart kills the node after a write load, and returns the time from restart to the first read. It fails if any
// key is missing.
func (f *fleet) crashAndStart(n grown) (time.Duration, error) {
	writes := load{test: "set", pipeline: 16, requests: f.scale(1_000_000), clients: 50, random: n.keys}
	if _, err := writes.run(n.system, n.port, false); err != nil {
		return 0, err
	}
	if err := n.processes[0].kill(); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := f.startGrown(n.system); err != nil {
		return 0, err
	}
	c, ctx := n.client(), context.Background()
	defer c.Close()
	read := c.Get(ctx, numbered(n.keys-1)).Err()
	took := time.Since(began)
	keys, err := c.DBSize(ctx).Result()
	if err == nil && keys != int64(n.keys) {
		err = fmt.Errorf("%d of %d keys are there after a crash", keys, n.keys)
	}
	return took, errors.Join(read, err)
}
