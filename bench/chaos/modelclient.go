//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/cluster/clustertest/model"
)

// runsOnce is the default of -once: check that each command takes effect exactly once, even if nodes become
// unresponsive during it.
const runsOnce = true

// modelClients is the number of modelClient instances.
const modelClients = 8

// modelClient runs dependent commands on its own keys, back to back through random nodes, and checks the replies
// against a model of Redis. It uses strict quorums, because a fallback may miss writes that the primaries have.
type modelClient struct {
	w       *harness
	rng     *rand.Rand
	conns   [maxNodes]redis.Conn
	scripts []*played
}

// played is a script and its recorded results.
type played struct {
	*model.Script
	name  string
	steps []model.Op
}

func newModelClient(w *harness, index int) *modelClient {
	return &modelClient{w: w, rng: rand.New(rand.NewPCG(w.plan.seed, uint64(index)+1000))}
}

// run plays scripts until ctx ends.
func (c *modelClient) run(ctx context.Context, index int) {
	for n := 0; ctx.Err() == nil; n++ {
		name := fmt.Sprintf("alone:%d.%d", index, n)
		a, b := name+"a", name+"b"
		if c.rng.IntN(2) == 0 {
			a, b = "{"+name+"}a", "{"+name+"}b" // in one slot
		}
		s := &played{Script: model.NewScript(c.rng, a, b), name: name}
		c.scripts = append(c.scripts, s)
		inDoubt := false
		for range 3 + c.rng.IntN(10) {
			next := s.Next()
			if inDoubt {
				next = s.Read()
			}
			step, ok := c.do(next)
			if !ok {
				break
			}
			s.steps = append(s.steps, step)
			inDoubt = inDoubt || step.Outcome == model.InDoubt
		}
		time.Sleep(time.Duration(c.rng.Int64N(int64(2 * thinkTime))))
	}
}

// do sends a command to a random node that is not paused. It returns false if no node accepts connections.
func (c *modelClient) do(args []string) (model.Op, bool) {
	n, conn := c.connect()
	if conn == nil {
		return model.Op{}, false
	}
	rest := make([]any, len(args)-1)
	for i := range rest {
		rest[i] = args[i+1]
	}
	step := model.Op{Args: args, Node: n.index, From: c.w.elapsed()}
	reply, err := conn.Do(args[0], rest...)
	step.To = c.w.elapsed()
	var answer redis.Error
	switch {
	case err == nil:
		step.Reply = model.Text(reply)
	case errors.As(err, &answer):
		step.Reply = model.Text(err)
		step.Outcome = model.OutcomeOf(step.Reply)
	default:
		_ = conn.Close() // it is broken
		c.conns[n.index] = nil
		step.Reply, step.Outcome = err.Error(), model.InDoubt
	}
	return step, true
}

func (c *modelClient) connect() (*node, redis.Conn) {
	nodes := c.w.running()
	c.rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	for _, n := range nodes {
		if int64(n.index)+1 == c.w.paused.Load() {
			continue
		}
		if conn := c.conns[n.index]; conn != nil {
			return n, conn
		}
		conn, err := dial(n.server())
		if err != nil {
			continue
		}
		if _, err := conn.Do("QUORUM", "STRICT"); err != nil {
			_ = conn.Close()
			continue
		}
		c.conns[n.index] = conn
		return n, conn
	}
	return nil, nil
}

// verify reads each script's final state and checks all its replies against the model.
func (c *modelClient) verify() {
	for _, s := range c.scripts {
		for _, last := range s.Last() {
			if step, ok := c.do(last); ok {
				s.steps = append(s.steps, step)
			}
		}
		if wrong := model.Check(s.steps); wrong != "" {
			c.w.violate(violation{
				Rule: "replies differ from the Redis model", Text: s.name + ": " + wrong + "\n" + model.Trace(s.steps),
			})
		}
	}
	for _, conn := range c.conns {
		if conn != nil {
			_ = conn.Close() // nothing is in flight
		}
	}
}
