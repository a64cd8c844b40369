package connection

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/resp/command"
)

// Wait numreplicas timeout answers how many other nodes have all that this node sent them before, plus the Redis
// replicas that have all acknowledged writes. A write that was acknowledged is known to W nodes without it.
func Wait(r *command.Request) {
	want, ok := r.Int(1)
	if !ok {
		return
	}
	c, ok := confirm(r, 2)
	if !ok {
		return
	}
	got, err := c.replicas(int(min(want, math.MaxInt32)))
	c.leave()
	switch {
	case c.ended():
	case err != nil:
		r.FailErr(err)
	default:
		r.Reply.Int(int64(got))
	}
}

// barrier returns a function that tells how many Redis replicas have the writes that were acknowledged before the call.
func barrier(h *command.Handler) func() feed.Progress {
	if h.Replicas == nil {
		return func() feed.Progress { return feed.Progress{} }
	}
	return h.Replicas.Barrier()
}

// replicas waits until so many nodes and Redis replicas have confirmed, or the time is up, and counts them.
func (c *confirming) replicas(want int) (int, error) {
	progress := barrier(c.r.Handler)
	if want <= 0 || c.inTransaction() {
		return c.census(progress)
	}
	for nodes := 0; ; {
		p := progress()
		if nodes+p.Acked >= want || c.ctx.Err() != nil {
			return nodes + p.Acked, nil
		}
		// An attempt ends early when a Redis replica confirms, for fewer nodes are needed then.
		ctx, cancel := c.attempt(p.Changed)
		got, err := c.r.Handler.Cluster.WaitReplicas(ctx, want-p.Acked)
		nodes = max(nodes, got)
		if err == nil && nodes+p.Acked < want {
			c.hold()
			command.Sleep(ctx, command.WaitRetry)
		}
		cancel()
		if err != nil {
			return 0, err
		}
	}
}

// inTransaction reports whether the command is part of a transaction or script, where it waits for no replica.
func (c *confirming) inTransaction() bool { return c.r.Queued || c.r.InStep() }

// attempt returns a context that also ends when changed is closed, and when it is time to count the client as waiting.
func (c *confirming) attempt(changed <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(c.ctx)
	soon := c.soon()
	go func() {
		select {
		case <-changed:
		case <-soon:
		case <-ctx.Done():
		}
		cancel()
	}()
	return ctx, cancel
}

// census answers a client that does not wait: it counts those who confirm within WaitRetry.
func (c *confirming) census(progress func() feed.Progress) (int, error) {
	ctx, cancel := context.WithTimeout(c.ctx, command.WaitRetry)
	defer cancel()
	nodes, err := c.r.Handler.Cluster.WaitReplicas(ctx, math.MaxInt32)
	p := progress()
	for ; p.Acked < p.Online && ctx.Err() == nil; p = progress() {
		select {
		case <-p.Changed:
		case <-ctx.Done():
		}
	}
	return nodes + p.Acked, err
}

// WaitAOF numlocal numreplicas timeout answers whether this node's disk has all that it acknowledged, and how many
// Redis replicas have all acknowledged writes in their append-only files. Other nodes' disks cannot be waited for.
func WaitAOF(r *command.Request) {
	want, ok := replicasOfWaitAOF(r)
	if !ok {
		return
	}
	c, ok := confirm(r, 3)
	if !ok {
		return
	}
	local, replicas, err := c.disks(want)
	c.leave()
	switch {
	case c.ended():
	case err != nil:
		r.FailErr(err)
	default:
		r.Reply.Array(2)
		r.Reply.Int(int64(local))
		r.Reply.Int(int64(replicas))
	}
}

// disks waits until this node's disk, if it has one, and so many Redis replicas have synced, or the time is up.
func (c *confirming) disks(want int64) (local, replicas int, err error) {
	h := c.r.Handler
	progress := barrier(h)
	if c.inTransaction() {
		want = 0
	}
	var synced chan error
	if !h.Store().InMemory {
		result := make(chan error, 1)
		go func() { result <- h.Cluster.Sync(c.ctx) }()
		synced = result
	}
	for {
		p := progress()
		if err != nil || synced == nil && int64(p.Synced) >= want || c.ctx.Err() != nil {
			return local, p.Synced, err
		}
		select {
		case err = <-synced:
			synced, local = nil, 1
		case <-p.Changed:
		case <-c.ctx.Done():
		case <-c.soon():
			c.hold()
		}
	}
}

// replicasOfWaitAOF checks the first arguments of WAITAOF. When they are wrong the error is the reply.
func replicasOfWaitAOF(r *command.Request) (replicas int64, ok bool) {
	local, ok := r.Int(1)
	switch {
	case !ok:
		return 0, false
	case local < 0 || local > 1:
		r.Fail("ERR value is out of range, value must between 0 and 1")
		return 0, false
	}
	replicas, ok = r.Int(2)
	switch {
	case !ok:
	case replicas < 0:
		r.Fail(command.ErrPositive)
	case replicas > 0 && r.Handler.Replicas == nil:
		r.Fail("ERR WAITAOF is about the disk of this node only, numreplicas must be 0")
	case local > 0 && r.Handler.Store().InMemory:
		r.Fail("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")
	default:
		return replicas, true
	}
	return 0, false
}

// confirming is a client that waits until something is confirmed, on its goroutine: by WAIT or WAITAOF.
type confirming struct {
	r      *command.Request
	ctx    context.Context // ends when the client is to wait no longer
	cancel context.CancelFunc
	bound  bool // there is a timeout
	holds  bool // it counts as waiting

	mu     sync.Mutex // guards ending
	ending command.WaitEnd
}

// confirm reads argument i as milliseconds, 0 meaning no end. When it is none the error is the reply.
func confirm(r *command.Request, i int) (c *confirming, ok bool) {
	c = &confirming{r: r}
	ms, ok := command.ParseInt(r.Args[i])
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
		c.bound = true
		c.ctx, c.cancel = context.WithTimeout(r.Ctx, time.Duration(ms)*time.Millisecond)
	}
	return c, true
}

// hold has the client count as waiting, and CLIENT UNBLOCK end it.
func (c *confirming) hold() {
	if c.holds {
		return
	}
	c.holds = true
	c.r.BeginWait(c, c.r.Copied())
}

// soon is when the client is to count as waiting; nil when it does.
func (c *confirming) soon() <-chan time.Time {
	if c.holds {
		return nil
	}
	return time.After(command.WaitRetry)
}

func (c *confirming) End(why command.WaitEnd) {
	c.mu.Lock()
	c.ending = why
	c.mu.Unlock()
	c.cancel()
}

func (c *confirming) Timed() bool { return c.bound }

// leave ends hold.
func (c *confirming) leave() {
	c.cancel()
	if c.holds {
		c.r.EndWait()
	}
}

// ended reports whether the client gets no answer to what it waited for: it is gone, or CLIENT UNBLOCK has made the
// reply an error.
func (c *confirming) ended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.holds && c.r.Ctx.Err() != nil:
		c.r.Session.Close = true
	case c.ending == command.EndedByUnblock:
		c.r.Fail(command.ErrUnblocked)
	default:
		return false
	}
	return true
}
