package region

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
)

// maxScanPause bounds the backoff of a scan that a full disk refuses.
const maxScanPause = 15 * time.Second

// catchUp scans the region's stores whenever its journal has missed writes, until the context ends.
func (s *source) catchUp(ctx context.Context) {
	for throttle.Sleep(ctx, retryPause) == nil {
		select {
		case s.scanning <- struct{}{}:
		case <-ctx.Done():
			return
		}
		obstacle := ""
		if err := s.scan(ctx); err != nil {
			obstacle = err.Error()
		}
		<-s.scanning
		s.update(func() { s.obstacle = obstacle })
	}
}

// scan runs the scan that is due, if any. After an error it resumes with the next page.
func (s *source) scan(ctx context.Context) error {
	var c Coverage
	var p position
	s.update(func() {
		c = s.position.planScan(s.possibleScan(), s.rescans, 2*s.o.Store.MaxDrift())
		p = s.position
	})
	if c == Partial {
		return nil
	}
	if err := s.refused[c].Err(); err != nil {
		return err
	}
	plan, known := p.watermark(c).Scan, map[string]causal.Time(nil)
	whole := plan.Since == 0 && plan.Next == engine.Cursor{}
	r := request{Method: methodScan, Since: plan.Since, From: plan.Next, Coverage: c}
	err := s.stream(ctx, s.member, r, func(m *response) error {
		if whole && c == Complete && m.Known != nil {
			known = m.Known
		}
		return s.applyPage(ctx, m, c)
	})
	if err == nil || errors.Is(err, engine.ErrDiskFull) {
		s.refused[c].Record(err)
	}
	if err != nil {
		return err
	}
	s.update(func() {
		s.position.endScan(c, s.rescans)
		for _, other := range s.sources {
			other.position.Known = max(other.position.Known, known[other.id])
		}
	})
	s.o.Logger.Info("caught up with a region's stores", "region", s.name, "cause", p.Cause)
	return nil
}

// possibleScan returns the coverage that a scan can have now. While a replica here does not store pages, clients need
// not wait for it. mu must be held.
func (s *source) possibleScan() Coverage {
	if s.pageFailed && s.position.Acknowledged.stalled() {
		return min(s.possible, Acknowledged)
	}
	return s.possible
}

func (s *source) applyPage(ctx context.Context, m *response, want Coverage) error {
	records, err := journal.Decode(m.Body)
	if err != nil {
		return err
	}
	for rest := records; len(rest) > 0; {
		n, err := s.awaitDependencies(ctx, rest, nil)
		if err != nil {
			return err
		}
		rest = rest[n:]
	}
	stored, err := s.apply(ctx, records, want, s.copyLarge)
	if want == Complete {
		s.update(func() { s.pageFailed = stored < want })
	}
	if stored < want {
		return cmp.Or(err, errors.New("too few replicas have stored a page"))
	}
	s.update(func() {
		s.position.watermark(want).Scan.Next = m.Next
		s.link.Repaired += int64(len(records))
	})
	return nil
}

// fetch reads whole objects from the region, and stores them.
func (s *source) fetch(ctx context.Context, keys []object.Key, copyLarge copier) (Coverage, error) {
	stored := Complete
	var large []largeCopy
	err := s.stream(ctx, s.member, request{Method: methodFetch, Body: encodeKeys(keys...)}, func(m *response) error {
		records, err := journal.Decode(m.Body)
		if err != nil {
			return err
		}
		c, err := s.apply(ctx, records, Partial, nil)
		stored, large = min(stored, c, m.Coverage), append(large, m.Large...)
		return err
	})
	for _, l := range large {
		stored = min(stored, copyLarge(l))
	}
	s.update(func() { s.link.Repaired += int64(len(keys)) })
	return stored, err
}
