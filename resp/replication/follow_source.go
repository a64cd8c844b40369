package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/resp/command"
)

// sourceFollower follows one master, at the node that does the work.
type sourceFollower struct {
	s      *Follower
	slots  slotRanges
	latest atomic.Pointer[Target]
	wake   chan struct{} // ends the pause between two attempts
	stop   func()        // ends the follower, and waits for it

	received atomic.Int64 // bytes from the master since the last connection
	lastIO   atomic.Int64
	stream   atomic.Int64 // where the stream begins in these bytes; 0: it has not yet

	// changed is the offset of the last command that changed data. Only the goroutine of run uses it and sentinels.
	changed   int64
	sentinels sentinels

	saving sync.Mutex // held while the progress is saved, so that an older one does not overwrite a newer

	mu       sync.Mutex // guards the fields below
	over     bool       // this node has stopped following
	at       Progress
	hangUp   func()      // closes the present connection; nil without one
	link     *sourceConn // the connection, once it carries a snapshot or the stream
	base     int64       // the offset at which the stream began
	applier  *Applier
	arrivals []offsetSample // received offsets, for the lag
	bases    []databaseAt   // which database the stream is in
	applied  []offsetSample // applied offsets that may not be on disk yet
	here     bool           // this node has applied the stream exactly up to Offset, where the database is last
	last     int
	units    int64 // of earlier appliers
	// seenPeers are the latest peers, also those that have left the master since.
	seenPeers []string
	// peerErrors says why the supervisor could not ask the peers whether one has replaced the master.
	peerErrors string
}

const (
	applyConns   = 16
	maxSeenPeers = 64
)

func newFollower(s *Follower, t *Target, p Progress) *sourceFollower {
	p.Target, p.Node, p.Beat = t.ID, s.o.Cluster.ID(), time.Now().UnixMilli()
	if p.Phase != command.FollowFailed {
		p.Phase = command.FollowConnecting
	}
	f := &sourceFollower{
		s: s, slots: p.Slots, at: p, units: p.Units, wake: make(chan struct{}, 1), sentinels: sentinels{},
	}
	f.latest.Store(t)
	return f
}

func (f *sourceFollower) target() *Target { return f.latest.Load() }

func (f *sourceFollower) follows(s shard) bool { return slices.Equal(f.slots, s.slots) }

func (f *sourceFollower) progress() Progress {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.at
}

func (f *sourceFollower) change(do func(*Progress)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do(&f.at)
}

// start follows until the context ends, or stop is called.
func (f *sourceFollower) start(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var work sync.WaitGroup
	work.Go(func() { f.beat(ctx) })
	work.Go(func() { f.run(ctx) })
	f.stop = func() {
		cancel()
		work.Wait()
		f.change(func(*Progress) { f.over = true })
		// on failure another node takes over after a timeout and uses the checkpoints
		_ = f.settle(context.WithoutCancel(ctx))
	}
}

// retarget begins the target's next attempt.
func (f *sourceFollower) retarget(t *Target) {
	f.latest.Store(t)
	f.change(func(p *Progress) {
		streams := p.Phase == command.FollowStream || p.Phase == command.FollowSnapshot
		if streams && !moves(p, t) {
			p.Attempt = t.Attempt
			return
		}
		*p = attempted(*p, t)
		f.reconnect()
	})
}

// relocate records the master's new address, unless the follower has already left the address from.
func (f *sourceFollower) relocate(from, to string, peers []string) {
	f.change(func(p *Progress) {
		if p.Address != from {
			return
		}
		for _, peer := range p.Peers {
			if !slices.Contains(f.seenPeers, peer) {
				f.seenPeers = append(f.seenPeers[max(0, len(f.seenPeers)-maxSeenPeers):], peer)
			}
		}
		p.Address, p.Peers = to, peers
		if to != from {
			f.s.o.Logger.Info("the followed Redis has failed over", "from", from, "to", to)
			f.reconnect()
		}
	})
}

// reconnect ends the connection and the pause after it. What was received is applied first. mu is held.
func (f *sourceFollower) reconnect() {
	if f.hangUp != nil {
		f.hangUp()
	}
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// run reconnects in a loop. After a permanent error it waits to be woken.
func (f *sourceFollower) run(ctx context.Context) {
	pause := newPauses()
	for ctx.Err() == nil {
		var retry <-chan time.Time
		if before := f.progress(); before.Phase != command.FollowFailed {
			began := time.Now()
			full, err := f.runConnection(ctx)
			if ctx.Err() != nil {
				return
			}
			after := f.progress()
			advanced := after.Phase == command.FollowStream && after.Offset > f.base
			f.report(before, err)
			retry = time.After(pause.after(attempt{full: full, advanced: advanced, took: time.Since(began), err: err}))
		}
		select {
		case <-retry:
		case <-f.wake:
		case <-ctx.Done():
		}
	}
}

// report saves why an attempt ended. before is the progress at its start.
func (f *sourceFollower) report(before Progress, err error) {
	text := err.Error()
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		text = "the connection is cut"
	}
	failed := false
	f.change(func(p *Progress) {
		if f.here {
			p.Received = p.Offset // the rest is the beginning of a unit
		}
		if p.Attempt != before.Attempt || p.Address != before.Address {
			p.Phase = command.FollowConnecting
			return
		}
		text += f.peerErrors
		p.Phase, p.Error = command.FollowConnecting, text
		failed = permanent(err)
		if failed {
			p.Phase = command.FollowFailed
		}
	})
	switch {
	case failed:
		f.s.o.Logger.Error("following a Redis has failed", "address", before.Address, "error", text)
	case text != before.Error:
		f.s.o.Logger.Warn("a followed Redis is unreachable, retrying", "address", before.Address, "error", text)
	}
	_ = f.s.saveProgress(f) // the next heartbeat retries
}

// runConnection connects, and follows until the connection breaks and everything received is applied. It always returns
// an error, and reports whether the master started a full resynchronization.
func (f *sourceFollower) runConnection(ctx context.Context) (full bool, err error) {
	connected, hangUp := context.WithCancel(ctx)
	defer hangUp()
	address := ""
	f.change(func(p *Progress) { address, f.hangUp = p.Address, hangUp })
	defer f.change(func(*Progress) { f.hangUp, f.link = nil, nil })
	m, err := f.s.connect(connected, f.target(), address)
	if err != nil {
		return false, err
	}
	context.AfterFunc(connected, func() { _ = m.Close() }) // broken or canceled
	reply, err := f.handshake(connected, m, address)
	if err != nil {
		return reply.full, err
	}
	in := newSpool(f.s.o.Dir, f.s.o.DiskSpare)
	defer context.AfterFunc(ctx, in.close)() // unblocks its reader and writer
	f.received.Store(0)
	f.stream.Store(0)
	f.lastIO.Store(time.Now().UnixMilli())
	f.change(func(*Progress) { f.link = m })
	var work sync.WaitGroup
	defer func() {
		hangUp()
		in.close()
		work.Wait()
	}()
	work.Go(func() { in.end(f.receive(m, in)) })
	var rest io.Reader = in
	if reply.full {
		if rest, err = f.snapshot(ctx, in, reply); err != nil {
			return true, fmt.Errorf("snapshot: %w", err)
		}
	}
	f.s.o.Logger.Info("following a Redis", "address", address, "full", reply.full, "offset", reply.offset)
	return reply.full, f.follow(ctx, rest)
}

// handshake asks for the stream from where the follower is, or for a snapshot where that is allowed.
func (f *sourceFollower) handshake(ctx context.Context, m *sourceConn, address string) (reply syncReply, err error) {
	info, err := m.bulk("INFO")
	if err != nil {
		return reply, err
	}
	source, err := serverOf(info, address)
	if err != nil {
		return reply, err
	}
	if err := f.checkSource(ctx, source); err != nil {
		return reply, err
	}
	if err := f.check(ctx, m, infoFields(info)); err != nil {
		return reply, err
	}
	var from position
	f.change(func(p *Progress) { from = resumeAt(p, source, f.here, f.last, f.changed) })
	if reply, err = m.sync(from.replID, from.offset); err != nil {
		return reply, err
	}
	if err := f.s.checkLoop(reply.replID); err != nil { // not that of INFO, which may have changed since
		return reply, err
	}
	if reply.full {
		return reply, f.s.mayReplace()
	}
	reply.offset = from.offset
	f.change(func(p *Progress) {
		if reply.replID != "" {
			p.ReplID, p.History = reply.replID, reply.replID
		}
		if from.offset <= p.Safe {
			p.Safe, p.Database = from.offset, from.database
		}
		p.Offset, f.last = from.offset, from.database
	})
	return reply, nil
}

var errSuperseded = errors.New("another server has replaced the master")

// checkSource refuses a server that cannot continue the stream if it has a successor, which spares a snapshot, or if
// it is not in the followed Redis Cluster.
func (f *sourceFollower) checkSource(ctx context.Context, source server) error {
	probe, p := f.s.newProber(f.target(), probeTimeout), f.progress()
	defer probe.close()
	if f.slots != nil {
		if err := probe.checkMember(ctx, source, p); err != nil {
			return err
		}
	}
	switch {
	case p.ReplID == "" || (source.continues(p.ReplID) && (source.master || f.target().Replica)):
		return nil
	case f.slots != nil && source.master:
		return nil
	case f.slots != nil:
		return errSuperseded // the supervisor finds the master of the slots
	}
	next, err := probe.successor(ctx, p)
	if err != nil || next.address == source.address {
		if text := probe.unreachable(p.Peers); text != "" {
			f.s.o.Logger.Warn("the followed Redis may have failed over to a server that is unreachable",
				"error", source.address+" does not continue the stream as a master"+text)
		}
		return nil
	}
	f.relocate(source.address, next.address, next.peers)
	return errSuperseded
}

// position is a point in a stream. Without a replID it requests a snapshot.
type position struct {
	replID   string
	offset   int64
	database int
}

// resumeAt returns where to resume a stream. exact means that nothing after p.Offset was applied; database is the one
// selected there, and changed the offset of the last data change.
func resumeAt(p *Progress, source server, exact bool, database int, changed int64) position {
	promoted := source.formerID == p.ReplID
	switch {
	case p.InDoubt, promoted && !exact: // changes may have been applied that the promoted replica never got
		return position{}
	case !exact:
		return position{p.ReplID, p.Safe, p.Database}
	case promoted && changed <= source.branch && source.branch < p.Offset: // it has missed only pings and messages
		return position{p.ReplID, source.branch, database}
	default:
		return position{p.ReplID, p.Offset, database}
	}
}

// receive takes what the master sends, as fast as it comes.
func (f *sourceFollower) receive(m *sourceConn, in *spool) error {
	b := make([]byte, 64<<10)
	for {
		if err := m.SetReadDeadline(time.Now().Add(idleTimeout)); err != nil {
			return err
		}
		n, err := m.r.Read(b)
		if n > 0 {
			f.lastIO.Store(time.Now().UnixMilli())
			f.s.o.Handler.Stats.ReplInput.Add(int64(n))
			if _, err := in.Write(b[:n]); err != nil {
				return err
			}
			f.received.Add(int64(n))
		}
		if err != nil {
			return err
		}
	}
}
