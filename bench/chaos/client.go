//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// The main workload. Each client uses one node, and moves to another if that does not respond.
const (
	clients       = 8
	thinkTime     = 20 * time.Millisecond // maximum delay between two commands
	clientTimeout = 4 * time.Second
	blindKeys     = 15
	settledKeys   = 15
	counters      = 8
	sets          = 6
	briefLife     = 2 * time.Second
)

func dial(server string) (redis.Conn, error) {
	return redis.Dial("tcp", server, redis.DialConnectTimeout(2*time.Second), redis.DialReadTimeout(clientTimeout),
		redis.DialWriteTimeout(clientTimeout))
}

// client is one client of the main workload.
type client struct {
	w     *harness
	index int
	rng   *rand.Rand
	conn  redis.Conn   // nil if not connected
	at    int          // index of the node
	wrote int          // number of values generated
	kept  []*operation // writes to its own keys, to be deleted later
	// joined lists the set members that it added, to be removed later.
	joined []*operation
}

func newClient(w *harness, index int) *client {
	return &client{w: w, index: index, rng: rand.New(rand.NewPCG(w.plan.seed, uint64(index)+100))}
}

// run sends commands until ctx ends.
func (c *client) run(ctx context.Context) {
	for ctx.Err() == nil {
		if c.connect() {
			c.step()
		}
		time.Sleep(time.Duration(c.rng.Int64N(int64(thinkTime))))
	}
	c.leave()
}

// connect ensures that the client has a connection. A paused node accepts connections but does not respond.
func (c *client) connect() bool {
	if c.conn != nil {
		return true
	}
	nodes := c.w.running()
	if len(nodes) == 0 {
		return false
	}
	n := nodes[c.rng.IntN(len(nodes))]
	conn, err := dial(n.server())
	if err != nil {
		return false
	}
	c.conn, c.at = conn, n.index
	return true
}

func (c *client) leave() {
	if c.conn != nil {
		_ = c.conn.Close() // it may be broken
		c.conn = nil
	}
}

// step sends one command. Most write a unique key, which reveals any lost write. The others write shared keys, either
// blindly or after reading their siblings.
func (c *client) step() {
	switch draw := c.rng.IntN(100); {
	case draw < 40:
		o := c.write("once:" + c.unique())
		if o.Outcome == acknowledged {
			c.kept = append(c.kept, o)
		}
	case draw < 45:
		c.writeBrief()
	case draw < 55:
		c.removeOld()
	case draw < 65:
		c.write(fmt.Sprint("blind:", c.rng.IntN(blindKeys)))
	case draw < 68:
		c.do(&operation{Action: remove, Key: fmt.Sprint("blind:", c.rng.IntN(blindKeys))}, "DEL")
	case draw < 80:
		c.settle(fmt.Sprint("settled:", c.rng.IntN(settledKeys)))
	case draw < 90:
		c.member(fmt.Sprint("set:", c.rng.IntN(sets)))
	default:
		amount := 1 + c.rng.Int64N(9)
		c.do(&operation{Action: increment, Key: fmt.Sprint("counter:", c.rng.IntN(counters)), Amount: amount},
			"INCRBY", amount)
	}
	if c.rng.IntN(100) == 0 {
		c.leave() // switch nodes occasionally
	}
}

// member adds a member to a set, or removes one that this client added long ago.
func (c *client) member(key string) {
	if len(c.joined) > 0 && c.rng.IntN(3) == 0 && c.joined[0].End+2*replayWindow < c.w.elapsed() {
		o := c.joined[0]
		c.joined = c.joined[1:]
		c.do(&operation{Action: drop, Key: o.Key, Value: o.Value}, "SREM", o.Value)
		return
	}
	v := c.unique()
	if o := c.do(&operation{Action: add, Key: key, Value: v}, "SADD", v); o.Outcome == acknowledged {
		c.joined = append(c.joined, o)
	}
}

// unique returns a unique name for a value or key.
func (c *client) unique() string {
	c.wrote++
	return fmt.Sprintf("%d.%d", c.index, c.wrote)
}

// value returns a unique value. During a full-disk fault, values are large so that the disk fills quickly.
func (c *client) value() string {
	v := c.unique()
	switch {
	case c.w.bulky.Load():
		v += ":" + strings.Repeat("x", c.rng.IntN(64<<10))
	case c.rng.IntN(20) == 0:
		v += ":" + strings.Repeat("x", c.rng.IntN(16<<10))
	}
	return v
}

func (c *client) write(key string) *operation {
	v := c.value()
	return c.do(&operation{Action: set, Key: key, Value: v}, "SET", v)
}

func (c *client) writeBrief() {
	v := c.value()
	c.do(&operation{Action: set, Key: "brief:" + v[:min(len(v), 20)], Value: v, Brief: true}, "SET", v,
		"PX", briefLife.Milliseconds())
}

// removeOld deletes a key whose write is too old to be run again.
func (c *client) removeOld() {
	if len(c.kept) == 0 || c.kept[0].End+2*replayWindow > c.w.elapsed() {
		return
	}
	c.do(&operation{Action: remove, Key: c.kept[0].Key}, "DEL")
	c.kept = c.kept[1:]
}

// settle reads all siblings of a key and resolves them with a new value.
func (c *client) settle(key string) {
	reply, err := redis.Values(c.conn.Do("SIBLINGS", key))
	if err != nil {
		c.classifyError("SIBLINGS", err)
		return
	}
	token, values, err := siblings(reply)
	if err != nil {
		c.w.violate(violation{Key: key, Rule: "a malformed reply", Text: err.Error()})
		return
	}
	v := c.value()
	c.do(&operation{Action: resolve, Key: key, Value: v, Saw: values}, "RESOLVE", token, v)
}

// siblings parses the reply of SIBLINGS.
func siblings(reply []any) (token string, values []string, err error) {
	if len(reply) == 0 {
		return "", nil, errors.New("SIBLINGS answers with nothing")
	}
	token, err = redis.String(reply[0], nil)
	for _, r := range reply[1:] {
		fields, bad := redis.Values(r, err)
		if bad != nil || len(fields) == 0 {
			return "", nil, fmt.Errorf("SIBLINGS answers with %v: %w", r, bad)
		}
		v, bad := redis.String(fields[0], nil)
		if bad != nil {
			return "", nil, bad
		}
		values = append(values, v)
	}
	return token, values, err
}

// do sends a command with the operation's key as its first argument, and records the outcome.
func (c *client) do(o *operation, name string, rest ...any) *operation {
	o.Client, o.Node, o.Start = c.index, c.at, c.w.elapsed()
	reply, err := c.conn.Do(name, append([]any{o.Key}, rest...)...)
	o.End = c.w.elapsed()
	if err != nil {
		o.Outcome, o.Reply = c.classifyError(name, err), err.Error()
	} else {
		o.Outcome, o.Reply = acknowledged, fmt.Sprint(reply)
		o.Removed = (o.Action == remove || o.Action == drop) && reply == int64(1)
	}
	c.w.history.add(o)
	return o
}

// classifyError returns the outcome that an error implies. An error reply not listed in docs/guarantees.md is a
// violation. A broken connection is not; the client moves to another node.
func (c *client) classifyError(command string, err error) outcome {
	var answer redis.Error
	if !errors.As(err, &answer) {
		c.leave()
		return indeterminate
	}
	switch code, _, _ := strings.Cut(string(answer), " "); code {
	case "CLUSTERDOWN", "MISCONF":
		return refused
	case "NOQUORUM":
		return indeterminate
	default:
		c.w.violate(violation{
			Rule: "an undocumented error", Text: fmt.Sprintf("%s at node %d: %s", command, c.at, answer),
		})
		return indeterminate
	}
}
