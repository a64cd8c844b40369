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

// runsOnce says whether runs ask that each command takes effect once, though nodes are silent in the middle of it.
const runsOnce = true

// aloneClients have keys of their own, and go on at once with commands that depend on the last, through other nodes.
const aloneClients = 8

// alone is one of them. Its quorums are strict: what stand-ins answer may lack what the primaries have.
type alone struct {
	w       *world
	rng     *rand.Rand
	conns   [maxNodes]redis.Conn
	scripts []*played
}

// played is a script with what came of it.
type played struct {
	*model.Script
	name  string
	steps []model.Step
}

func newAlone(w *world, index int) *alone {
	return &alone{w: w, rng: rand.New(rand.NewPCG(w.plan.seed, uint64(index)+1000))}
}

// run plays scripts until ctx ends.
func (c *alone) run(ctx context.Context, index int) {
	for n := 0; ctx.Err() == nil; n++ {
		name := fmt.Sprintf("alone:%d.%d", index, n)
		a, b := name+"a", name+"b"
		if c.rng.IntN(2) == 0 {
			a, b = "{"+name+"}a", "{"+name+"}b" // in one slot
		}
		s := &played{Script: model.NewScript(c.rng, a, b), name: name}
		c.scripts = append(c.scripts, s)
		doubt := false
		for range 3 + c.rng.IntN(10) {
			next := s.Next()
			if doubt {
				next = s.Read()
			}
			step, ok := c.do(next)
			if !ok {
				break
			}
			s.steps = append(s.steps, step)
			doubt = doubt || step.Outcome == model.Doubtful
		}
		time.Sleep(time.Duration(c.rng.Int64N(int64(2 * thinking))))
	}
}

// do gives a command to some node that is not stopped. It reports false when none takes connections.
func (c *alone) do(args []string) (model.Step, bool) {
	n, conn := c.connect()
	if conn == nil {
		return model.Step{}, false
	}
	rest := make([]any, len(args)-1)
	for i := range rest {
		rest[i] = args[i+1]
	}
	step := model.Step{Args: args, Node: n.index, From: c.w.elapsed()}
	reply, err := conn.Do(args[0], rest...)
	step.To = c.w.elapsed()
	var answer redis.Error
	switch {
	case err == nil:
		step.Reply = model.Text(reply)
	case errors.As(err, &answer):
		step.Reply = model.Text(err)
		step.Outcome = model.Judged(step.Reply)
	default:
		_ = conn.Close() // it is broken
		c.conns[n.index] = nil
		step.Reply, step.Outcome = err.Error(), model.Doubtful
	}
	return step, true
}

func (c *alone) connect() (*node, redis.Conn) {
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

// judge reads what is left of each script, and holds all its replies against a Redis's.
func (c *alone) judge() {
	for _, s := range c.scripts {
		for _, last := range s.Last() {
			if step, ok := c.do(last); ok {
				s.steps = append(s.steps, step)
			}
		}
		if wrong := model.Check(s.steps); wrong != "" {
			c.w.violate(violation{Rule: "a client that is alone is not told what Redis says", Text: s.name + ": " + wrong + "\n" + model.Story(s.steps)})
		}
	}
	for _, conn := range c.conns {
		if conn != nil {
			_ = conn.Close() // all is said
		}
	}
}
