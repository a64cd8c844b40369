package main

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"
)

// stutter lets a node run only now and then, but often enough for its heartbeats.
func (n *node) stutter(ctx context.Context) {
	for ctx.Err() == nil {
		_ = n.cmd.Process.Signal(syscall.SIGSTOP)
		time.Sleep(400 * time.Millisecond) // the real process is stopped
		_ = n.cmd.Process.Signal(syscall.SIGCONT)
		time.Sleep(40 * time.Millisecond) // and runs briefly
	}
}

func TestSlowNodeIsShownAndLeft(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "sentinel-master-name shop\n")
	slow, other := nodes[0], nodes[1]
	awaitMaster(t, masterAt(slow), nodes...)
	subscriber := other.client()
	subscriber.do("SUBSCRIBE", "+switch-master")
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running.Go(func() { slow.stutter(ctx) })

	awaitMaster(t, masterAt(other), nodes...)
	wantText(t, subscriber.next(), fmt.Sprintf("shop 127.0.0.1 %d 127.0.0.1 %d", slow.port, other.port))
	wantText(t, other.client().do("INFO", "kindred"), "members_slow:1")
	wantText(t, other.cli(0, "status").out, slow.id()[:8]+" is slow")

	other.client().want("OK", "CONFIG", "SET", "slow-node-threshold", "0")
	awaitMaster(t, masterAt(slow), nodes...)
}
