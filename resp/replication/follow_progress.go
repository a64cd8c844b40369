package replication

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/following"
)

// reached is how far the stream had arrived at a time.
type reached struct{ offset, at int64 }

// databaseAt is a database that the stream is in from an offset on.
type databaseAt struct {
	offset   int64
	database int
}

const (
	// beatEvery is the longest time between two reports of progress, lookEvery the shortest.
	beatEvery = time.Second
	lookEvery = 200 * time.Millisecond
)

// beat tells the master how far its stream is applied, and all nodes how far this one is: every second, and sooner
// when the follower has just caught up.
func (f *sourceFollower) beat(ctx context.Context) {
	every := time.NewTicker(lookEvery)
	defer every.Stop()
	var told Progress
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-every.C:
		}
		f.look()
		p := f.progress()
		news := p.Phase != told.Phase || p.Offset != told.Offset && p.Offset >= p.Received
		if news || time.Since(last) > beatEvery-lookEvery/2 {
			told, last = p, time.Now()
			_ = f.s.keep(f) // it is told again
			f.acknowledge()
		}
	}
}

// acknowledge tells the master the applied offset. Where that fails the connection is given up.
func (f *sourceFollower) acknowledge() {
	f.mu.Lock()
	m, offset := f.link, f.at.Offset
	f.mu.Unlock()
	if m == nil {
		return
	}
	_ = m.SetWriteDeadline(time.Now().Add(silence)) // the write fails too
	if _, err := m.Write(request("REPLCONF", "ACK", fmt.Sprint(offset))); err != nil {
		_ = m.Close()
	}
}

// look brings the progress up to date.
func (f *sourceFollower) look() {
	now := time.Now().UnixMilli()
	f.mu.Lock()
	defer f.mu.Unlock()
	p := &f.at
	p.LastIO, p.Read = f.lastIO.Load(), f.received.Load()
	if f.applier == nil {
		return
	}
	offset, units := f.applier.Applied()
	if p.Units = f.units + units; p.Phase != following.Stream {
		return
	}
	if offset > p.Offset {
		p.Offset, p.Error = offset, "" // it goes on
	}
	f.applied = append(f.applied, reached{p.Offset, now})
	for len(f.applied) > 0 && now-f.applied[0].at > syncedAfter.Milliseconds() {
		f.safe(f.applied[0].offset)
		f.applied = f.applied[1:]
	}
	p.Received = f.base + f.received.Load() - f.stream.Load()
	f.marks = append(f.marks, reached{p.Received, now})
	for len(f.marks) > 0 && f.marks[0].offset <= p.Offset {
		f.marks = f.marks[1:]
	}
	if p.Lag = 0; len(f.marks) > 0 {
		p.Lag = now - f.marks[0].at + lookEvery.Milliseconds()
	}
}

// syncedAfter is after how long a change is on disk, with appendfsync everysec.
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

// settle has all that was applied be on disk, and notes it.
func (f *sourceFollower) settle(ctx context.Context) error {
	f.look()
	f.mu.Lock()
	offset := f.at.Offset
	f.mu.Unlock()
	if err := f.s.o.Handler.Cluster.Sync(ctx); err != nil {
		return err
	}
	f.change(func(*Progress) { f.safe(offset) })
	return f.s.keep(f)
}

// doubt saves that a command is about to run which no mark covers.
func (f *sourceFollower) doubt() error {
	f.change(func(p *Progress) { p.InDoubt = true })
	return f.s.keep(f)
}

// resolve saves that such a command has taken effect, and is on disk.
func (f *sourceFollower) resolve(ctx context.Context) error {
	if err := f.settle(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	f.change(func(p *Progress) { p.InDoubt = false })
	return f.s.keep(f)
}

// begin makes an applier for what follows.
func (f *sourceFollower) begin(ctx context.Context, o ApplierOptions) (a *Applier, end func()) {
	h := f.s.o.Handler
	o.Table, o.Databases, o.Refused = h.Table(), h.Settings().Databases, f.refused
	o.Waits = func(fault string) { f.change(func(p *Progress) { p.Error = fault }) }
	for range lanes {
		o.Conns = append(o.Conns, NewInner(h, "follow"))
	}
	a = NewApplier(o)
	f.change(func(*Progress) { f.applier = a })
	stop := context.AfterFunc(ctx, a.Stop)
	return a, func() {
		stop()
		a.Close()
		f.look()
		_, units := a.Applied()
		f.change(func(*Progress) { f.units, f.applier = f.units+units, nil })
	}
}

const mostReasons = 10

func (f *sourceFollower) refused(u *Unit, fault string) {
	// Each master of a Redis Cluster is given the same functions, and replicates that.
	repeated := strings.Contains(fault, "already exists") || strings.Contains(fault, "not found")
	if f.slots != nil && repeated && command.EqualFold(u.Commands[0][0], "function") {
		return
	}
	f.skip(Reason(u, fault))
}

// skip notes that the cluster lacks something of the master's.
func (f *sourceFollower) skip(reason string) {
	isNew := false
	f.change(func(p *Progress) {
		p.Refused++
		if len(p.Reasons) < mostReasons && !slices.Contains(p.Reasons, reason) {
			p.Reasons, isNew = append(p.Reasons, reason), true
		}
	})
	if isNew {
		f.s.o.Logger.Warn("something of the followed Redis was skipped", "reason", reason)
	}
}
