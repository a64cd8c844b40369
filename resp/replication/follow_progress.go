package replication

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
)

// offsetSample is a stream offset at a point in time.
type offsetSample struct{ offset, at int64 }

// databaseAt is a database that the stream is in from an offset on.
type databaseAt struct {
	offset   int64
	database int
}

const (
	// beatEvery is the longest interval between two progress reports, and refreshEvery the shortest.
	beatEvery    = time.Second
	refreshEvery = 200 * time.Millisecond
)

// beat acknowledges the applied offset to the master and saves the progress: every second, and sooner if the follower
// has just caught up.
func (f *sourceFollower) beat(ctx context.Context) {
	every := time.NewTicker(refreshEvery)
	defer every.Stop()
	var reported Progress
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-every.C:
		}
		f.refresh()
		p := f.progress()
		updates := p.Phase != reported.Phase || (p.Offset != reported.Offset && p.Offset >= p.Received)
		if updates || time.Since(last) > beatEvery-refreshEvery/2 {
			reported, last = p, time.Now()
			_ = f.s.saveProgress(f) // the next heartbeat retries
			f.acknowledge()
		}
	}
}

// acknowledge sends the applied offset to the master, and closes the connection if that fails.
func (f *sourceFollower) acknowledge() {
	f.mu.Lock()
	m, offset := f.link, f.at.Offset
	f.mu.Unlock()
	if m == nil {
		return
	}
	_ = m.SetWriteDeadline(time.Now().Add(idleTimeout)) // the write fails too
	if _, err := m.Write(request("REPLCONF", "ACK", fmt.Sprint(offset))); err != nil {
		_ = m.Close()
	}
}

// refresh updates the progress.
func (f *sourceFollower) refresh() {
	now := time.Now().UnixMilli()
	f.mu.Lock()
	defer f.mu.Unlock()
	p := &f.at
	p.LastIO, p.Read = f.lastIO.Load(), f.received.Load()
	if f.applier == nil {
		return
	}
	offset, units := f.applier.Applied()
	p.Units = f.units + units
	if p.Phase != command.FollowStream {
		return
	}
	if offset > p.Offset {
		p.Offset, p.Error = offset, "" // the stream is advancing
	}
	f.applied = append(f.applied, offsetSample{p.Offset, now})
	for len(f.applied) > 0 && now-f.applied[0].at > syncedAfter.Milliseconds() {
		f.safe(f.applied[0].offset)
		f.applied = f.applied[1:]
	}
	p.Received = f.base + f.received.Load() - f.stream.Load()
	f.arrivals = append(f.arrivals, offsetSample{p.Received, now})
	for len(f.arrivals) > 0 && f.arrivals[0].offset <= p.Offset {
		f.arrivals = f.arrivals[1:]
	}
	p.Lag = 0
	if len(f.arrivals) > 0 {
		p.Lag = now - f.arrivals[0].at + refreshEvery.Milliseconds()
	}
}

// syncedAfter is how long a change takes to reach the disk with appendfsync everysec.
const syncedAfter = 2 * time.Second

// safe notes up to where the stream need not be read again. mu is held.
func (f *sourceFollower) safe(offset int64) {
	f.at.Safe = max(f.at.Safe, offset)
	for len(f.bases) > 1 && f.bases[1].offset <= f.at.Safe {
		f.bases = f.bases[1:]
	}
	if len(f.bases) > 0 {
		f.at.Database = f.bases[0].database
	}
}

// settle syncs everything that was applied, and saves the progress.
func (f *sourceFollower) settle(ctx context.Context) error {
	f.refresh()
	f.mu.Lock()
	offset := f.at.Offset
	f.mu.Unlock()
	_, err := f.s.o.Handler.Cluster.Sync(ctx, cluster.Writes{}, math.MaxInt) // on all reachable nodes
	if err != nil {
		return err
	}
	f.change(func(*Progress) { f.safe(offset) })
	return f.s.saveProgress(f)
}

// markInDoubt saves that a command without a checkpoint is about to run.
func (f *sourceFollower) markInDoubt() error {
	f.change(func(p *Progress) { p.InDoubt = true })
	return f.s.saveProgress(f)
}

// resolve saves that such a command has taken effect, and is on disk.
func (f *sourceFollower) resolve(ctx context.Context) error {
	if err := f.settle(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	f.change(func(p *Progress) { p.InDoubt = false })
	return f.s.saveProgress(f)
}

// begin starts an Applier, and returns it with the function that ends it.
func (f *sourceFollower) begin(ctx context.Context, o ApplierOptions) (a *Applier, end func()) {
	h := f.s.o.Handler
	o.Table, o.Databases, o.Refused = h.Table(), h.Settings().Databases, f.refused
	o.Waits = func(errText string) { f.change(func(p *Progress) { p.Error = errText }) }
	for range applyConns {
		o.Conns = append(o.Conns, f.s.newConn())
	}
	a = NewApplier(o)
	f.change(func(*Progress) { f.applier = a })
	stop := context.AfterFunc(ctx, a.Stop)
	return a, func() {
		stop()
		a.Close()
		f.refresh()
		_, units := a.Applied()
		f.change(func(*Progress) { f.units, f.applier = f.units+units, nil })
	}
}

const maxReasons = 10

func (f *sourceFollower) refused(u *Unit, errText string) {
	// Each master of a Redis Cluster is given the same libraries, and replicates that.
	clashes := strings.Contains(errText, "already exists") || strings.Contains(errText, "not found")
	if clashes && command.EqualFold(u.Commands[0][0], "function") {
		if f.slots != nil && strings.HasPrefix(errText, "ERR Library ") {
			return
		}
		errText += " (start again with --replace)"
	}
	f.skip(Reason(u, errText))
}

// skip records that some of the master's data was not copied.
func (f *sourceFollower) skip(reason string) {
	isNew := false
	f.change(func(p *Progress) {
		p.Refused++
		if len(p.Reasons) < maxReasons && !slices.Contains(p.Reasons, reason) {
			p.Reasons, isNew = append(p.Reasons, reason), true
		}
	})
	if isNew {
		f.s.o.Logger.Warn("skipped data of the followed Redis", "reason", reason)
	}
}
