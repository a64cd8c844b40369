package region

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/throttle"
)

// dependencyWait is how long a write waits for a third region that has fallen silent.
const dependencyWait = 5 * time.Second

// source is another region, as the gateway receives it.
type source struct {
	*gateway
	member
	rescans []rescan
	copying copyBuffers
	// refused spaces the scans of each coverage while a full disk refuses their next page. Only catchUp uses it.
	refused [Complete + 1]throttle.Backoff

	// Guarded by gateway.mu.
	position   position
	link       Link
	applied    causal.Time // the cursor, or further within a batch
	active     time.Time   // when applied last moved
	resumed    time.Time   // when the link last came up
	possible   Coverage    // of a scan
	failure    string      // why the link is down
	obstacle   string      // why the latest scan failed
	pageFailed bool        // the latest page of a complete scan was not stored
}

func (g *gateway) newSource(m member, saved positions) *source {
	s := &source{gateway: g, member: m, rescans: g.t.rescans(m, saved), position: saved[m.id], failure: connecting}
	s.link, s.applied, s.active = g.progress.link(m.id), s.position.Cursor.Time, time.Now()
	for c := range s.refused {
		s.refused[c] = throttle.Backoff{Min: retryPause, Max: maxScanPause}
	}
	if m.added > g.t.self.added {
		s.position.Known = max(s.position.Known, m.added)
	}
	// After a power failure, the other region may have writes of this one that no store here has kept.
	if !mutant.Breaks("region-trusts-checkpoints") {
		s.position.limit(Acknowledged, s.applied+1, "the gateway has started")
	}
	s.position.stallFor(s.rescans)
	return s
}

const connecting = "connecting"

// update changes the state.
func (s *source) update(change func()) {
	s.mu.Lock()
	defer s.advanced.notify()
	defer s.mu.Unlock()
	change()
}

func (s *source) current() position {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.position
}

// run follows the region until the context ends, or another gateway turns out to be ahead.
func (s *source) run(ctx context.Context) error {
	for logged := ""; ; {
		before := s.current().Cursor
		err := s.follow(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if s.checkpoint.positions()[s.id].Complete.Mark.Time > s.current().Complete.Mark.Time {
			return errFenced
		}
		s.update(func() { s.failure = err.Error() })
		// The addresses in an error take turns, so only its last part is compared.
		if cause := s.failure[strings.LastIndex(s.failure, ":")+1:]; cause != logged || s.current().Cursor != before {
			s.o.Logger.Warn("the link from a region is down", "region", s.name, "error", err)
			logged = cause
		}
		_ = throttle.Sleep(ctx, retryPause) // the next attempt notices the end
	}
}

// follow applies the region's journal, and catches up beside it, until the link fails.
func (s *source) follow(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var beside sync.WaitGroup
	defer beside.Wait()
	defer cancel()
	settings, covered := make(chan uint64, 1), time.Now()
	r := request{Method: methodFollow, Since: s.current().Cursor.Time}
	err := s.stream(ctx, s.member, r, func(m *response) error {
		if m.Batch == nil {
			if err := s.checkRestored(m); err != nil {
				return err
			}
			s.update(func() { s.resumed, s.possible = time.Now(), Partial })
			beside.Go(func() { s.catchUp(ctx) })
			beside.Go(func() { s.followSettings(ctx, settings) })
			return nil
		}
		select {
		case settings <- m.Settings:
		default:
		}
		if m.Batch.Coverage != Partial {
			covered = time.Now()
		} else if time.Since(covered) > dependencyWait { // another of its nodes may reach more
			return errors.New(m.Batch.Cause)
		}
		if m.State == StateLeaving {
			if err := s.checkTopology(ctx, m.Settings); err != nil {
				return err
			}
		}
		return s.applyBatch(ctx, m)
	})
	return cmp.Or(err, io.ErrUnexpectedEOF)
}

// checkRestored detects that one of the two regions has lost writes that it had on all its disks. It could bring back
// keys whose tombstones have been reaped since.
func (s *source) checkRestored(m *response) error {
	if mutant.Breaks("region-accepts-restored") {
		return nil
	}
	p := s.current()
	restored := p.Complete.Mark.Time < m.Remembered
	s.update(func() { s.link.Restored = restored })
	switch {
	case m.Saved < p.Remembered:
		return fmt.Errorf(restoredText, s.name)
	case restored:
		return fmt.Errorf(restoredText, s.t.self.name)
	}
	return nil
}

// checkTopology fetches the settings of a region that is leaving, and fails if they outdate this gateway. The region
// leaves once its last batch is confirmed, so the rescans that it knows of must be known here first.
func (s *source) checkTopology(ctx context.Context, sum uint64) error {
	if err := s.pullSettings(ctx, s.member, sum); err != nil || s.topology.Load().digest == s.t.digest {
		return err
	}
	<-ctx.Done() // publish ends the gateway
	return context.Cause(ctx)
}

func (s *source) followSettings(ctx context.Context, sums <-chan uint64) {
	for {
		select {
		case sum := <-sums:
			if err := s.pullSettings(ctx, s.member, sum); err != nil && throttle.Sleep(ctx, retryPause) == nil {
				s.o.Logger.Warn("a region's shared settings cannot be read", "region", s.name, "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (s *source) applyBatch(ctx context.Context, m *response) error {
	records, err := journal.Decode(m.Body)
	if err != nil {
		return err
	}
	if m.Stores != nil {
		s.update(func() { s.position.Stores = m.Stores })
	}
	stored := Complete
	if len(s.unreachable()) > 0 {
		stored = Acknowledged
	}
	possible := min(stored, m.Batch.Coverage, m.Batch.Readable)
	for rest := records; len(rest) > 0; {
		s.update(func() { s.applied, s.active = rest[0].Time-1, time.Now() })
		n, err := s.awaitDependencies(ctx, rest, s)
		if err != nil {
			return err
		}
		if s.copying.divert(rest[:n]) {
			stored = Partial
		}
		c, err := s.apply(ctx, rest[:n], Acknowledged, s.copyBesideStream)
		if err != nil && !errors.Is(err, engine.ErrDiskFull) { // the deletes that follow may be what frees the disk
			return err
		}
		stored, rest = min(stored, c), rest[n:]
	}
	if s.failure != "" {
		s.o.Logger.Info("the link from a region is up", "region", s.name)
	}
	s.update(func() {
		s.position.advance(m.Batch, stored)
		s.position.Remembered = max(s.position.Remembered, m.Saved)
		s.applied, s.active, s.possible, s.failure = s.position.Cursor.Time, time.Now(), possible, ""
		s.link.TheirState, s.link.TheirPercent = m.State, m.Percent
		s.link.Confirmed = later(s.link.Confirmed, m.Received)
		s.link.Writes, s.link.WriteBytes = s.link.Writes+int64(len(records)), s.link.WriteBytes+int64(len(m.Body))
	})
	return nil
}

// awaitDependencies returns how many of the records can be applied now, and waits until that is at least one. A change
// contains parts of the transactions that it builds on, so those must arrive first, from the journals of all sources
// but except. They have earlier times, so sources cannot wait for each other in a cycle.
func (s *source) awaitDependencies(ctx context.Context, records []journal.Record, except *source) (int, error) {
	for {
		advanced, applied := s.advanced.next(), s.appliedByStore(except)
		n := slices.IndexFunc(records, func(r journal.Record) bool { return len(applied) > 0 && isAhead(&r, applied) })
		if n < 0 || mutant.Breaks("region-ignores-dependencies") {
			return len(records), nil
		}
		if n > 0 {
			return n, nil
		}
		select {
		case <-advanced:
		case <-time.After(retryPause):
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// appliedByStore returns up to when the writes of the stores in active regions have been applied, by prefix.
func (s *source) appliedByStore(except *source) map[causal.Node]causal.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	applied := map[causal.Node]causal.Time{}
	for _, other := range s.sources {
		if other != except && min(time.Since(other.active), time.Since(s.resumed)) < dependencyWait {
			for _, store := range other.position.Stores {
				applied[engine.StorePrefix(store)] = other.applied
			}
		}
	}
	return applied
}

func isAhead(r *journal.Record, applied map[causal.Node]causal.Time) bool {
	for i := range r.Changes {
		for _, e := range r.Changes[i].Context() {
			if upTo, ok := applied[engine.StorePrefix(e.Node)]; ok && e.Time > upTo {
				return true
			}
		}
	}
	return false
}
