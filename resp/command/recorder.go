package command

import (
	"bytes"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Recorder batches the statistics of a session's commands, so that many share one clock reading. It records nothing of
// a forwarded request, which the client's own node does. It is not safe for concurrent use, and is reused across
// sessions.
type Recorder struct {
	h       *Handler
	s       *frontend.Session
	counts  []specCount // the commands since the last Flush; a command may have several entries
	logsAll bool        // SLOWLOG wants every command, so each has its own entry
	execs   []sentExec
	metered []metered // those not yet added to meters
}

type specCount struct {
	spec *Spec
	n    int64
	args [][]byte // of the first of them
}

// sentExec is an EXEC that runs as one command of a batch.
type sentExec struct {
	command *cluster.Command
	queued  [][][]byte
	at      int // where its commands belong in counts
}

const (
	// keepCounts bounds the entries that an idle recorder holds on to.
	keepCounts = 1024
	// recentCounts is how many entries Count searches.
	recentCounts = 8
)

// Begin attaches the recorder to a session.
func (rec *Recorder) Begin(h *Handler, s *frontend.Session) {
	rec.h, rec.s, rec.logsAll = h, s, h.Settings().SlowlogSlowerThan == 0
}

// End detaches it.
func (rec *Recorder) End() {
	rec.s, rec.metered = nil, nil
	if cap(rec.counts) > keepCounts {
		rec.counts = nil
	}
}

// Shrink frees the memory kept for reuse. Call it after Flush.
func (rec *Recorder) Shrink() { rec.counts, rec.execs = nil, nil }

// Ran counts a command, records it as the connection's latest, and shows it to MONITOR. args must be valid until Flush.
func (rec *Recorder) Ran(spec *Spec, args [][]byte) {
	rec.RanUnshown(spec, args)
	rec.h.Show(rec.s, spec, args)
}

// RanUnshown is Ran without MONITOR.
func (rec *Recorder) RanUnshown(spec *Spec, args [][]byte) {
	rec.Count(spec, args)
	rec.s.SetLastCommand(&spec.fullName)
}

// Count only counts a command.
func (rec *Recorder) Count(spec *Spec, args [][]byte) {
	recent := rec.counts[max(0, len(rec.counts)-recentCounts):]
	for i := range recent {
		if recent[i].spec == spec && !rec.logsAll {
			recent[i].n++
			return
		}
	}
	rec.counts = append(rec.counts, specCount{spec, 1, args})
}

// Failed counts an error reply. spec is nil if the command was refused.
func (rec *Recorder) Failed(spec *Spec, reply []byte) {
	if !rec.s.Forwarded {
		rec.h.Stats.countError(spec, reply)
	}
}

// ExecRan reports whether the reply of an EXEC is that of its commands, rather than null or an error.
func ExecRan(reply []byte) bool { return bytes.HasPrefix(reply, []byte("*")) && !IsNull(reply) }

// RanQueued counts the commands of an EXEC, and their errors, from its reply. So they count once, wherever and however
// often they have run.
func (rec *Recorder) RanQueued(queued [][][]byte, reply []byte) {
	if !ExecRan(reply) {
		return
	}
	var rest []byte
	if mayHaveErrors := bytes.Contains(reply, []byte("\n-")); mayHaveErrors {
		_, rest, _ = Header(reply)
	}
	for _, args := range queued {
		reply, rest, _ = FirstReply(rest)
		spec := rec.h.table.Find(args)
		if bytes.HasPrefix(reply, []byte("-NOPERM")) && !spec.IsScript {
			rec.Failed(nil, reply)
			continue
		}
		rec.Count(spec, args)
		rec.meterKeys(spec, args, 0)
		if spec.Wraps(args) {
			_, args = CutInner(args)
			if inner := rec.h.table.Find(args); inner != nil && inner.ArityOK(len(args)) {
				spec = inner
				rec.Count(spec, args)
			}
		}
		if bytes.HasPrefix(reply, []byte("-")) {
			rec.Failed(spec, reply)
		}
	}
}

// SentExec notes an EXEC that runs as c. ExecsRan must follow once c has its reply.
func (rec *Recorder) SentExec(c *cluster.Command, queued [][][]byte) {
	rec.execs = append(rec.execs, sentExec{c, queued, len(rec.counts)})
}

// ExecsRan calls RanQueued for those of SentExec.
func (rec *Recorder) ExecsRan() {
	for _, e := range slices.Backward(rec.execs) {
		end := len(rec.counts)
		if e.command.Err == nil {
			rec.RanQueued(e.queued, e.command.Reply)
		}
		if rec.logsAll {
			rec.counts = slices.Insert(rec.counts[:end], e.at, slices.Clone(rec.counts[end:])...)
		}
	}
	clear(rec.execs)
	rec.execs = rec.execs[:0]
}

// Pending reports whether any command waits for Flush.
func (rec *Recorder) Pending() bool { return len(rec.counts) > 0 }

// Flush adds the collected commands to the statistics. Together they took elapsed, and ended at now.
func (rec *Recorder) Flush(elapsed time.Duration, now time.Time) {
	settings := rec.h.Settings()
	if rec.Pending() && !rec.s.Forwarded {
		rec.observe(settings, max(0, elapsed), now)
	}
	rec.countMetered(elapsed)
	clear(rec.counts)
	rec.counts, rec.logsAll = rec.counts[:0], settings.SlowlogSlowerThan == 0
}

// observe gives each command an equal share of elapsed.
func (rec *Recorder) observe(settings *Settings, elapsed time.Duration, now time.Time) {
	var total int64
	for i := range rec.counts {
		total += rec.counts[i].n
	}
	share := elapsed / time.Duration(total)
	rec.h.Stats.Processed.Add(total)
	for i := range rec.counts {
		c := &rec.counts[i]
		s := &rec.h.Stats.Commands[c.spec.ID]
		s.Calls.Add(c.n)
		s.Nanos.Add(int64(share) * c.n)
		if settings.LatencyTracking {
			s.Record(share, c.n)
		}
	}
	switch threshold := settings.SlowlogSlowerThan; {
	case threshold == 0:
		rec.h.slowlog.addEach(rec, share, now, settings.SlowlogMaxLen)
	case threshold > 0 && elapsed >= threshold:
		rec.h.slowlog.addSlowest(rec, elapsed, now, settings.SlowlogMaxLen)
	}
}
