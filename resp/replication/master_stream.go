package replication

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
)

const (
	// The pause between two rounds doubles from minPause to maxPause while nothing happens.
	minPause = time.Millisecond
	maxPause = 16 * time.Millisecond
	// retryPause follows a round or a read that has failed.
	retryPause = 100 * time.Millisecond
	// maxHold is how long commands are held back for the stale keys of their transactions.
	maxHold = time.Second
	// pingEvery is the keepalive interval of an idle stream.
	pingEvery = 10 * time.Second
	// warnEvery is the interval of warnings about reads that keep failing.
	warnEvery = time.Minute
)

var (
	ping   = encodeCommand([]byte("PING"))
	getAck = encodeCommand([]byte("REPLCONF"), []byte("GETACK"), []byte("*"))

	errAbandoned = errors.New("the replica has not reconnected")
)

// stream feeds one replica, across reconnections, from its snapshot on.
type stream struct {
	h      *command.Handler
	cursor *feed.Cursor
	end    context.CancelCauseFunc
	// pollSoon and polled wake the goroutine that polls and the one that sends.
	pollSoon, polled signal

	// These belong to the goroutine that sends.
	out                output
	heldSince, flushed time.Time
	warned             time.Time
	reader             reader
	// longestRead is the size of the largest key that was sent again. Like the snapshot, that does not count towards
	// the output limit: the replica would be disconnected for it after every snapshot.
	longestRead int64

	mirrorMu sync.Mutex // guards mirror
	mirror   *mirror
	linkMu   sync.Mutex // guards link. Connections take it, so it is held only briefly.
	link     link
}

// signal wakes one goroutine, and remembers one call while that is busy.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// run returns why the stream has ended.
func (s *stream) run(ctx context.Context) error {
	var sending sync.WaitGroup
	sending.Go(func() { s.end(s.send(ctx)) })
	s.end(s.poll(ctx))
	sending.Wait()
	return context.Cause(ctx)
}

// poll reads the change logs, round after round.
func (s *stream) poll(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for pause := minPause; ; timer.Reset(pause) {
		select {
		case <-ctx.Done():
			return nil
		case <-s.pollSoon:
			pause = minPause / 2
		case <-timer.C:
		}
		now := s.h.Now()
		s.dropSilent(now)
		s.linkMu.Lock()
		replica, confirmed, idle := s.link.replica(now), s.link.confirmed, now.Sub(s.link.lastHeard)
		s.linkMu.Unlock()
		if replica == nil && idle > backlogTTL {
			return errAbandoned
		}
		updates, err := s.cursor.Poll(replica, confirmed)
		if errors.Is(err, feed.ErrLost) {
			return feed.ErrLost
		}
		s.mirrorMu.Lock()
		some := s.mirror.receive(updates, err == nil)
		overflow := s.mirror.shed(s.h.Clients.Limits().Replicas.Hard)
		s.mirrorMu.Unlock()
		s.polled.raise()
		switch {
		case overflow != nil:
			return overflow
		case err != nil:
			pause = retryPause
		case some:
			pause = minPause
		default:
			pause = min(2*pause, maxPause)
		}
	}
}

// dropSilent disconnects a replica that has stopped acknowledging. It can resume from the backlog.
func (s *stream) dropSilent(now time.Time) {
	s.linkMu.Lock()
	session, timeout := s.link.session, s.h.Settings().ReplTimeout
	// A replica acknowledges once a second, so only whole seconds count.
	silent := s.link.acknowledges && timeout > 0 && now.Sub(s.link.lastHeard).Truncate(time.Second) > timeout
	s.linkMu.Unlock()
	if silent && session != nil && s.h.Clients.Kill(frontend.Filter{IDs: []uint64{session.ID}}, nil) > 0 {
		s.h.Logger.Warn("disconnected a replica that has exceeded repl-timeout", "replica", session.RemoteAddr)
	}
}

// send writes the records that become ready in each round to the replica.
func (s *stream) send(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.polled:
		}
		s.linkMu.Lock()
		open := s.link.open()
		s.linkMu.Unlock()
		if !open {
			continue
		}
		if err := s.sendBatch(); err != nil {
			return err
		}
		scanned := s.scanFlushed(ctx)
		if read := s.readStale(); !scanned || !read {
			command.Sleep(ctx, retryPause)
		}
	}
}

// sendBatch advances the mirror and sends the collected commands, unless some of their keys are still being read.
func (s *stream) sendBatch() error {
	now := s.h.Now()
	s.mirrorMu.Lock()
	s.out.setMapping(s.h.Cluster.Databases())
	s.out.setLibraries(eval.Of(s.h).Libraries())
	s.mirror.advance(&s.out)
	hold := !s.mirror.settled() && !s.out.full() && now.Sub(s.heldSince) < maxHold
	var passed []barrier
	if !hold { // barriers follow the commands that are held back
		passed = s.mirror.passed()
	}
	s.mirrorMu.Unlock()
	if s.out.err != nil || hold {
		return s.out.err
	}
	if s.out.full() {
		s.polled.raise() // more may be ready
	}
	s.heldSince = now
	b := s.out.take()
	if len(b) == 0 && now.Sub(s.flushed) >= pingEvery {
		b = ping
	}
	if len(b) > 0 {
		s.flushed = now
	}
	s.flush(b, passed)
	return nil
}

// flush adds commands to the stream, and asks the replica for an acknowledgement if barriers wait for one.
func (s *stream) flush(commands []byte, passed []barrier) {
	if len(commands)+len(passed) == 0 {
		return
	}
	s.h.Clients.BeginPushes()
	defer s.h.Clients.EndPushes()
	s.linkMu.Lock()
	defer s.linkMu.Unlock()
	s.push(commands)
	if len(passed) > 0 {
		s.link.mark(passed)
		s.push(getAck)
		s.pollSoon.raise()
	}
}

// push needs linkMu.
func (s *stream) push(b []byte) {
	s.link.append(b)
	if s.link.session != nil && len(b) > 0 {
		s.link.session.Allow(s.longestRead)
		s.link.session.Push(b)
		s.h.Stats.ReplOutput.Add(int64(len(b)))
	}
}

// readStale reads some stale keys, and reports whether all of them could be read.
func (s *stream) readStale() (ok bool) {
	s.mirrorMu.Lock()
	keys := s.mirror.toRead(s.reader.limit())
	s.mirrorMu.Unlock()
	if len(keys) == 0 {
		return true
	}
	values := s.reader.read(s.h.Cluster, keys)
	defer drop(values)
	ok = true
	for i := range values {
		v := &values[i]
		if v.err = v.fetch(); v.err != nil {
			s.warn(fmt.Errorf("key %.100q: %w", v.Key.Name, v.err))
			ok = false
		}
	}
	s.mirrorMu.Lock()
	defer s.mirrorMu.Unlock()
	for i := range values {
		if v := &values[i]; v.err == nil {
			s.longestRead = max(s.longestRead, int64(len(v.Effect)))
			s.mirror.gotRead(v.Change)
		} else {
			s.mirror.failedRead(v.Key)
		}
	}
	s.pollSoon.raise()
	return ok
}

// warn logs why a read or a scan has failed, at most once in warnEvery.
func (s *stream) warn(err error) {
	if now := s.h.Now(); now.Sub(s.warned) >= warnEvery {
		s.warned = now
		s.h.Logger.Warn("failed to read keys that a replica lacks; retrying", "error", err)
	}
}
