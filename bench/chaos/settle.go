//go:build linux

package main

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/gomodule/redigo/redis"
)

// settle waits until the cluster has converged: all nodes are members and see each other, no hints are left, and the
// primaries of every key agree.
func (w *harness) settle() error {
	w.logf("settling")
	for _, n := range w.nodes {
		if n == nil {
			continue
		}
		seesAll := func() error { return w.seesAll(n) }
		if err := w.await("all nodes are members and see each other", seesAll); err != nil {
			return err
		}
		if err := w.await("no hints are left", n.hasNoHints); err != nil {
			return err
		}
	}
	keys := w.history.byKey()
	open := make([]string, 0, len(keys))
	for key := range keys {
		open = append(open, key)
	}
	err := w.await("all replicas of all keys are equal", func() error {
		var err error
		open, err = w.unequal(open)
		if err == nil && len(open) > 0 {
			err = fmt.Errorf("%d keys are not, such as %s", len(open), open[0])
		}
		return err
	})
	if errors.Is(err, errStuck) {
		for _, key := range open[:min(len(open), 5)] {
			where, err := w.nodes[0].call("RING", "WHERE", key)
			w.violate(violation{
				Key: key, Rule: "replicas stay different", Text: fmt.Sprintf("%s %v", flat(where), err),
			})
		}
	}
	if err == nil {
		w.logf("settled: %d keys are equal on their primaries", len(keys))
	}
	return err
}

// seesAll returns nil if n sees all nodes as live members.
func (w *harness) seesAll(n *node) error {
	nodes, err := n.members()
	if err != nil {
		return err
	}
	for _, other := range w.nodes {
		if other == nil {
			continue
		}
		if s := nodes[other.id]; s.State != "member" || !s.Alive {
			return fmt.Errorf("to %s %s is %s, alive: %v", n, other, s.State, s.Alive)
		}
	}
	return nil
}

// hasNoHints returns nil if the node has no hints or does not support HINTS.
func (n *node) hasNoHints() error {
	reply, err := redis.Values(n.call("HINTS"))
	if err != nil && strings.Contains(err.Error(), "unknown command") {
		return nil
	}
	if err == nil && len(reply) > 0 {
		err = fmt.Errorf("%s has hints: %q", n, reply)
	}
	return err
}

// Keys are queried over queryConns parallel connections, in pipelines of queryBatch keys.
const (
	queryConns = 5
	queryBatch = 50
)

// overKeys sends one request per key, spread over the nodes, and calls take serially with each reply.
func (w *harness) overKeys(
	keys []string, request func(key string) []any, take func(key string, reply any) error,
) error {
	nodes := w.running()
	if len(nodes) == 0 {
		return errors.New("no node runs")
	}
	var mu sync.Mutex // held around take
	parts := make(chan []string)
	errs := make(chan error, queryConns)
	for i := range queryConns {
		go func() {
			var err error
			for part := range parts {
				if err == nil {
					err = queryKeys(nodes[i%len(nodes)].server(), part, request, func(key string, reply any) error {
						mu.Lock()
						defer mu.Unlock()
						return take(key, reply)
					})
				}
			}
			errs <- err
		}()
	}
	for len(keys) > 0 {
		n := min(len(keys), queryBatch)
		parts <- keys[:n]
		keys = keys[n:]
	}
	close(parts)
	var err error
	for range queryConns {
		err = errors.Join(err, <-errs)
	}
	return err
}

// queryKeys queries some keys in one pipeline.
func queryKeys(
	server string, keys []string, request func(key string) []any, take func(key string, reply any) error,
) error {
	conn, err := dial(server)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // nothing is in flight
	for _, key := range keys {
		words := request(key)
		if err := conn.Send(words[0].(string), words[1:]...); err != nil {
			return err
		}
	}
	if err := conn.Flush(); err != nil {
		return err
	}
	for _, key := range keys {
		reply, err := conn.Receive()
		if err == nil {
			err = take(key, reply)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// unequal returns the keys whose primaries disagree or do not all respond.
func (w *harness) unequal(keys []string) (out []string, err error) {
	err = w.overKeys(keys, func(key string) []any { return []any{"RING", "WHERE", key} },
		func(key string, reply any) error {
			fields, err := redis.Values(reply, nil)
			if err != nil {
				return err
			}
			for i := 0; i+1 < len(fields); i += 2 {
				if name, _ := redis.String(fields[i], nil); name == "equal" {
					if equal, _ := redis.Bool(fields[i+1], nil); !equal {
						out = append(out, key)
					}
					return nil
				}
			}
			return errors.New("RING WHERE does not say whether replicas are equal")
		})
	if err != nil {
		return keys, err
	}
	return out, nil
}

// finals reads the final state of every key from all its replicas.
func (w *harness) finals(keys map[string][]*operation) (map[string]final, error) {
	names := make([]string, 0, len(keys))
	for key := range keys {
		names = append(names, key)
	}
	out := make(map[string]final, len(keys))
	request := func(key string) []any {
		return []any{"QUORUM", "R", replicas, "--", reader(keys[key][0].Action), key}
	}
	err := w.overKeys(names, request, func(key string, reply any) (err error) {
		out[key], err = parseFinal(keys[key][0].Action, reply)
		return err
	})
	return out, err
}

// reader returns the command that reads a key written by a.
func reader(a action) string {
	switch a {
	case increment:
		return "GET"
	case add, drop:
		return "SMEMBERS"
	default:
		return "SIBLINGS"
	}
}

// parseFinal parses the reply to the reader command.
func parseFinal(a action, reply any) (f final, err error) {
	switch a {
	case increment:
		f.sum, err = redis.Int64(reply, nil)
		if errors.Is(err, redis.ErrNil) {
			err = nil
		}
	case add, drop:
		f.values, err = redis.Strings(reply, nil)
	default:
		var list []any
		list, err = redis.Values(reply, nil)
		if err == nil {
			_, f.values, err = siblings(list)
		}
	}
	return f, err
}
