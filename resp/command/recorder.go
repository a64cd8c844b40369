package command

import (
	"time"

	"github.com/kindredkv/kindred/resp/frontend"
)

// Recorder batches the statistics of a session's commands, so that many share one clock reading. It is not safe for
// concurrent use, and is reused across sessions.
type Recorder struct {
	h       *Handler
	s       *frontend.Session
	counts  counts    // the commands since the last Flush
	metered []metered // those not yet added to meters
}

// keepCounts bounds the entries that an idle recorder holds on to.
const keepCounts = 1024

// Begin attaches the recorder to a session.
func (rec *Recorder) Begin(h *Handler, s *frontend.Session) { rec.h, rec.s = h, s }

// End detaches it.
func (rec *Recorder) End() {
	rec.s, rec.metered = nil, nil
	if cap(rec.counts) > keepCounts {
		rec.counts = nil
	}
}

// Shrink frees the memory kept for reuse. Call it after Flush.
func (rec *Recorder) Shrink() { rec.counts = nil }

// Ran counts a command and records it as the connection's latest. Unless args is nil, it also goes to MONITOR.
func (rec *Recorder) Ran(spec *Spec, args [][]byte) {
	rec.counts.add(spec)
	rec.s.SetLastCommand(&spec.fullName)
	if args != nil {
		rec.h.Show(rec.s, spec, args)
	}
}

// Count counts a command that EXEC runs.
func (rec *Recorder) Count(spec *Spec) { rec.counts.add(spec) }

// Flush adds the collected counts to the statistics. sent are the commands, which took elapsed and ended at now.
func (rec *Recorder) Flush(sent [][][]byte, elapsed time.Duration, now time.Time) {
	rec.observe(sent, elapsed, now)
	rec.countMetered(elapsed)
	rec.counts = rec.counts[:0]
}

// counts says how often each command ran. A command may have several entries.
type counts []specCount

type specCount struct {
	spec *Spec
	n    int64
}

// recentCounts is how many entries add searches.
const recentCounts = 8

func (c *counts) add(spec *Spec) {
	recent := (*c)[max(0, len(*c)-recentCounts):]
	for i := range recent {
		if recent[i].spec == spec {
			recent[i].n++
			return
		}
	}
	*c = append(*c, specCount{spec, 1})
}

// observe records the commands of a pipeline segment that ended at now.
func (rec *Recorder) observe(sent [][][]byte, elapsed time.Duration, now time.Time) {
	var total int64
	for _, c := range rec.counts {
		total += c.n
	}
	if total == 0 {
		return
	}
	settings := rec.h.Settings()
	share := max(0, elapsed/time.Duration(total))
	rec.h.Stats.Processed.Add(total)
	for _, c := range rec.counts {
		s := &rec.h.Stats.Commands[c.spec.ID]
		s.Calls.Add(c.n)
		s.Nanos.Add(int64(share) * c.n)
		if settings.LatencyTracking {
			s.Record(share, c.n)
		}
	}
	if settings.SlowlogSlowerThan >= 0 && share >= settings.SlowlogSlowerThan {
		rec.h.slowlog.add(rec, sent, share, now, settings.SlowlogMaxLen)
	}
}
