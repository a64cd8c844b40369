package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	// The number of clients and the pause between their commands: a few thousand commands per second in total.
	clients     = 20
	clientPause = 10 * time.Millisecond
	// nodeTimeout is how long a client waits before it fails over to another node, and clientTimeout how long in total.
	nodeTimeout   = time.Second
	clientTimeout = 10 * time.Second
)

// client writes increasing numbers to its own key and reads them back. If its home node does not respond, it fails over
// to the next, like a client with several addresses, and returns later.
type client struct {
	nodes []*node
	home  int
	at    int
	conn  redis.Conn
	tally *tally
	key   string
	// repeated holds numbers that were written twice after a timeout. The first write may still arrive late and
	// overwrite a greater number.
	repeated map[int64]bool
}

func newClient(i int, nodes []*node, t *tally) *client {
	return &client{
		nodes: nodes, home: i % len(nodes), at: i % len(nodes), tally: t, key: fmt.Sprint("demo:client:", i),
		repeated: map[int64]bool{},
	}
}

// run runs until ctx is canceled.
func (c *client) run(ctx context.Context) {
	defer c.disconnect()
	acknowledged, next := int64(0), int64(0)
	for pause := time.NewTicker(clientPause); ctx.Err() == nil; <-pause.C {
		next++
		_, moved, err := c.do(ctx, "SET", c.key, next)
		if err == nil {
			acknowledged = next
		}
		if moved {
			c.repeated[next] = true
		}
		reply, _, err := c.do(ctx, "GET", c.key)
		if err != nil {
			continue
		}
		got, err := redis.Int64(reply, nil)
		if (err == nil || errors.Is(err, redis.ErrNil)) && !c.repeated[got] {
			c.tally.read(got, acknowledged)
		}
		if c.at != c.home && c.nodes[c.home].condition() == serving && next%100 == 0 {
			c.disconnect()
			c.at = c.home
		}
	}
}

// do runs an idempotent command, trying nodes in order until one responds. moved reports a failover.
func (c *client) do(ctx context.Context, command string, args ...any) (reply any, moved bool, err error) {
	began := time.Now()
	for {
		reply, err = c.try(command, args)
		waited := time.Since(began)
		switch {
		case ctx.Err() != nil:
			return nil, moved, ctx.Err()
		case err == nil:
			c.tally.succeeded(waited, moved)
			return reply, moved, nil
		case waited > clientTimeout:
			c.tally.each(func(n *Counts) { n.Failed++ })
			return nil, moved, err
		}
		// Fail over on error replies too: a partitioned node returns -CLUSTERDOWN or -NOQUORUM.
		c.disconnect()
		c.at = (c.at + 1) % len(c.nodes)
		if !moved {
			c.tally.each(func(n *Counts) { n.Moved++ })
		}
		moved = true
	}
}

func (c *client) try(command string, args []any) (any, error) {
	if c.conn == nil {
		conn, err := dial(c.nodes[c.at], nodeTimeout)
		if err != nil {
			return nil, err
		}
		c.conn = conn
	}
	return c.conn.Do(command, args...)
}

func (c *client) disconnect() {
	if c.conn != nil {
		_ = c.conn.Close() // no command is in flight
		c.conn = nil
	}
}
