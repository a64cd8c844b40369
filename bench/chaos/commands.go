//go:build linux

package main

import (
	"context"
	"fmt"
	"sync"
)

// commands is the workload of this program's own clients.
type commands struct {
	w    *harness
	once bool // check that each command takes effect exactly once

	caching  []*cachingClient
	models   []*modelClient
	verified chan struct{} // caching clients keep their connections until then
}

func (c *commands) start(ctx context.Context, running *sync.WaitGroup) error {
	w := c.w
	for i := range clients {
		running.Go(func() { newClient(w, i).run(ctx) })
	}
	for i := range publishers {
		running.Go(func() { w.publish(ctx, i) })
	}
	for i := range listeners {
		running.Go(func() { w.listen(ctx, i) })
	}
	c.verified = make(chan struct{})
	for i := range cachingClients {
		client := &cachingClient{w: w}
		c.caching = append(c.caching, client)
		running.Go(func() { client.run(ctx, c.verified, i) })
	}
	for i := range transferClients {
		running.Go(func() { w.runTransfers(ctx, i) })
	}
	for i := 0; c.once && i < modelClients; i++ {
		client := newModelClient(w, i)
		c.models = append(c.models, client)
		running.Go(func() { client.run(ctx, i) })
	}
	return nil
}

func (c *commands) summary() string {
	t := c.w.history.tally()
	return fmt.Sprintf("%d writes acknowledged, %d indeterminate, %d refused",
		t[acknowledged], t[indeterminate], t[refused])
}

func (c *commands) verify() error {
	defer close(c.verified)
	for _, client := range c.models {
		client.verify()
	}
	if err := c.w.verifyCaches(c.caching); err != nil {
		return err
	}
	if err := c.w.verifySum(); err != nil {
		return err
	}
	return c.w.verifyKeys()
}

// verifyKeys waits for the last short-lived keys to expire, then checks the history against the final state.
func (w *harness) verifyKeys() error {
	if err := w.sleep(briefLife); err != nil {
		return err
	}
	keys := w.history.byKey()
	var left map[string]final
	err := w.await("every key can be read", func() (err error) {
		left, err = w.finals(keys)
		return err
	})
	if err != nil {
		return err
	}
	for key, ops := range keys {
		for _, v := range verify(ops, left[key]) {
			w.violate(v)
		}
	}
	w.logf("verified: %d keys", len(keys))
	return nil
}
