package connection

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// Wait implements WAIT numreplicas timeout. It replies with the number of nodes besides the first, plus the Redis
// replicas, that have the client's writes. Even without WAIT, an acknowledged write is on W nodes.
func Wait(r *command.Request) {
	want, ok := r.Int(1)
	if !ok {
		return
	}
	c, ok := newAckWaiter(r, 2)
	if !ok {
		return
	}
	got := c.replicas(int(min(want, math.MaxInt32)))
	c.finish()
	if aborted := c.handleAbort(); !aborted {
		r.Reply.Int(int64(got))
	}
}

func (c *ackWaiter) writes() cluster.Writes {
	return cluster.Writes{Since: c.r.Session.Created, W: c.r.Session.LowestW}
}

// redisReplicas returns a function that reports how many Redis replicas have the writes acknowledged before this call.
func redisReplicas(h *command.Handler) func() feed.Progress {
	if h.Replicas == nil {
		return func() feed.Progress { return feed.Progress{} }
	}
	return h.Replicas.Barrier()
}

// replicas waits until want nodes and Redis replicas have confirmed or the timeout expires, and returns their count.
// In a script it returns 0: the script's writes are not committed yet, and it must not hold its locks for a round trip.
func (c *ackWaiter) replicas(want int) int {
	if c.r.InTxn() {
		return 0
	}
	progress := redisReplicas(c.r.Handler)
	if want <= 0 || c.r.Queued {
		return c.countNow(progress)
	}
	for nodes := 0; ; {
		p := progress()
		if nodes+p.Acked >= want || c.ctx.Err() != nil {
			return nodes + p.Acked
		}
		// An attempt ends early when a Redis replica confirms, because fewer nodes are then needed.
		ctx, cancel := c.attempt(p.Changed)
		nodes = max(nodes, c.r.Handler.Cluster.WaitReplicas(ctx, c.writes(), want-p.Acked))
		if nodes+p.Acked < want {
			c.block()
			command.Sleep(ctx, command.WaitRetry)
		}
		cancel()
	}
}

// attempt returns a context that also ends when changed is closed, or when the client should be counted as blocked.
func (c *ackWaiter) attempt(changed <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(c.ctx)
	timer := c.blockTimer()
	go func() {
		select {
		case <-changed:
		case <-timer:
		case <-ctx.Done():
		}
		cancel()
	}()
	return ctx, cancel
}

// countNow serves a call that must not block: it counts the confirmations that arrive within WaitRetry.
func (c *ackWaiter) countNow(progress func() feed.Progress) int {
	ctx, cancel := context.WithTimeout(c.ctx, command.WaitRetry)
	defer cancel()
	nodes := c.r.Handler.Cluster.WaitReplicas(ctx, c.writes(), math.MaxInt32)
	p := progress()
	for ; p.Acked < p.Online && ctx.Err() == nil; p = progress() {
		select {
		case <-p.Changed:
		case <-ctx.Done():
		}
	}
	return nodes + p.Acked
}

// WaitAOF implements WAITAOF numlocal numreplicas timeout. The first disk that has the client's writes counts as the
// local one, whichever node it belongs to. The others count as replicas, with the append-only files of Redis replicas.
func WaitAOF(r *command.Request) {
	wantLocal, want, ok := parseWaitAOF(r)
	if !ok {
		return
	}
	c, ok := newAckWaiter(r, 3)
	if !ok {
		return
	}
	local, replicas, err := c.disks(wantLocal > 0, want)
	c.finish()
	switch {
	case c.handleAbort():
	case err != nil:
		r.FailErr(err)
	default:
		r.Reply.Array(2)
		r.Reply.Int(int64(local))
		r.Reply.Int(int64(replicas))
	}
}

// disks waits until the writes are on the wanted disks, or the timeout expires. A node with a disk always syncs, except
// in a script.
func (c *ackWaiter) disks(wantLocal bool, want int64) (local, replicas int, err error) {
	if c.r.InTxn() {
		return 0, 0, nil
	}
	progress := redisReplicas(c.r.Handler)
	if c.r.Queued {
		wantLocal, want = false, 0
	}
	var results chan syncResult
	if !c.r.Handler.Store().InMemory {
		results = make(chan syncResult)
		go keepSyncing(c.ctx, c.r.Handler.Cluster, c.writes(), int(min(want, math.MaxInt32-1))+1, results)
	}
	for disks, needsFirst := 0, results != nil; ; {
		p := progress()
		local, replicas = min(disks, 1), max(disks-1, 0)+p.Synced
		if err != nil || (!needsFirst && int64(replicas) >= want) || c.ctx.Err() != nil {
			return local, replicas, err
		}
		select {
		case r := <-results:
			disks, err = max(disks, r.disks), r.err
			needsFirst = disks == 0 && wantLocal
		case <-p.Changed:
		case <-c.ctx.Done():
		case <-c.blockTimer():
			c.block()
		}
	}
}

type syncResult struct {
	disks int
	err   error
}

// maxSyncPause is the longest pause between attempts, each of which has all nodes sync.
const maxSyncPause = time.Second

// keepSyncing reports the result of each attempt to get writes onto some number of disks, until ctx ends.
func keepSyncing(ctx context.Context, c command.Cluster, writes cluster.Writes, want int, results chan<- syncResult) {
	for pause := command.WaitRetry; ctx.Err() == nil; pause = min(2*pause, maxSyncPause) {
		disks, err := c.Sync(ctx, writes, want)
		select {
		case results <- syncResult{disks, err}:
		case <-ctx.Done():
		}
		command.Sleep(ctx, pause)
	}
}

// parseWaitAOF parses numlocal and numreplicas of WAITAOF. It replies with an error if they are invalid.
func parseWaitAOF(r *command.Request) (local, replicas int64, ok bool) {
	local, ok = r.Int(1)
	switch {
	case !ok:
		return 0, 0, false
	case local < 0 || local > 1:
		r.Fail("ERR value is out of range, value must between 0 and 1")
		return 0, 0, false
	}
	replicas, ok = r.Int(2)
	switch {
	case !ok:
	case replicas < 0:
		r.Fail(command.ErrPositive)
	case local > 0 && r.Handler.Store().InMemory:
		r.Fail("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")
	default:
		return local, replicas, true
	}
	return 0, 0, false
}

// ackWaiter is a client that waits for confirmations in WAIT or WAITAOF, on its own goroutine.
type ackWaiter struct {
	r          *command.Request
	ctx        context.Context // done when the wait must end
	cancel     context.CancelFunc
	hasTimeout bool
	blocked    bool // registered as a blocked client

	mu     sync.Mutex // guards ending
	ending command.WaitEnd
}

// newAckWaiter parses argument i as a timeout in milliseconds, where 0 means none. It replies with an error if the
// argument is invalid.
func newAckWaiter(r *command.Request, i int) (c *ackWaiter, ok bool) {
	c = &ackWaiter{r: r}
	ms, ok := wire.ParseInt(r.Args[i])
	switch {
	case !ok:
		r.Fail("ERR timeout is not an integer or out of range")
		return nil, false
	case ms < 0:
		r.Fail("ERR timeout is negative")
		return nil, false
	case ms == 0 || ms > math.MaxInt64/int64(time.Millisecond):
		c.ctx, c.cancel = context.WithCancel(r.Ctx)
	default:
		c.hasTimeout = true
		c.ctx, c.cancel = context.WithTimeout(r.Ctx, time.Duration(ms)*time.Millisecond)
	}
	return c, true
}

// block registers the client as blocked, so that CLIENT UNBLOCK can end the wait.
func (c *ackWaiter) block() {
	if c.blocked {
		return
	}
	c.blocked = true
	c.r.BeginWait(c, c.r.Copied())
}

// blockTimer fires when the client should be registered as blocked. It is nil if the client already is.
func (c *ackWaiter) blockTimer() <-chan time.Time {
	if c.blocked {
		return nil
	}
	return time.After(command.WaitRetry)
}

func (c *ackWaiter) End(why command.WaitEnd) {
	c.mu.Lock()
	c.ending = why
	c.mu.Unlock()
	c.cancel()
}

func (c *ackWaiter) Timed() bool { return c.hasTimeout }

// finish ends the wait and undoes block.
func (c *ackWaiter) finish() {
	c.cancel()
	if c.blocked {
		c.r.EndWait()
	}
}

// handleAbort reports whether the wait was aborted. It closes the session of a client that has disconnected, and writes
// the error reply for CLIENT UNBLOCK ERROR.
func (c *ackWaiter) handleAbort() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.blocked && c.r.Ctx.Err() != nil:
		c.r.Session.Close = true
	case c.ending == command.EndedByUnblock:
		c.r.Fail(command.ErrUnblocked)
	default:
		return false
	}
	return true
}
