package pipeline

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
	"github.com/kindredkv/kindred/resp/transaction"
)

const (
	// MaxSegment limits the commands sent to the cluster together, and maxBuffered the bytes of local replies that wait
	// behind them. All replies of a segment are in memory before the first is sent.
	MaxSegment  = 512
	maxBuffered = 1 << 20
	// largeOutput is how many reply bytes a client may leave unread before its pipeline pauses.
	largeOutput = 2 << 20
	// segmentOutput is the target size of a segment's replies, estimated from the previous segment.
	segmentOutput = 4 << 20
	// muchUnread is the unread output of all clients from which segments shrink.
	muchUnread = 256 << 20
	// throttledSegment limits segments while clients wait for admission, because each holds one in memory.
	throttledSegment = 64
)

// segmentLimit returns the maximum number of commands in the next segment. Reply sizes are unknown in advance, so the
// limit shrinks as the node's unread output grows.
func (p *pipeline) segmentLimit() int {
	limit := MaxSegment
	if p.s.SegmentSize > 0 {
		limit = p.s.SegmentSize
	}
	if unread := p.owner.unread.Load(); unread > muchUnread {
		limit = min(limit, max(1, 16>>(unread/muchUnread)))
	}
	if p.h.Stats.Throttled.Load() > 0 {
		limit = min(limit, throttledSegment)
	}
	return limit
}

// resizeSegment sets the size of the next segment from the replies of the current one.
func (p *pipeline) resizeSegment() {
	if p.used == 0 {
		return
	}
	bytes := 0
	for _, c := range p.commands[:p.used] {
		bytes += len(c.Reply)
	}
	p.noteReplySize(bytes / p.used)
	p.s.SegmentSize = max(1, min(segmentOutput*p.used/(bytes+1), 4*p.segmentLimit(), MaxSegment))
}

// waitReader resumes once the client has read nearly all replies. The client may keep sending meanwhile.
func (p *pipeline) waitReader(unread int64) {
	replies := p.s.Out.Buf
	p.s.Out.Buf = nil
	sent := p.s.Send(replies)
	if !sent {
		p.s.Close = true
	}
	p.owner.unread.Add(-unread)
	p.clock = p.h.Now() // a slow reader does not add to the command's duration
	p.resume()
}

// Clients can write faster than keys are evicted, so a segment that may need memory waits for eviction to catch up. The
// wait never fails a command: after the timeout it runs, and maxmemory may be slightly exceeded.
const (
	evictionPollInterval = time.Millisecond
	evictionTimeout      = 2 * time.Second
)

// mustAwaitEviction reports whether the next segment has to wait for eviction. A segment waits at most once.
func (p *pipeline) mustAwaitEviction() bool {
	if p.waited || !p.h.Evicting() {
		return false
	}
	rest := p.batch[p.next:]
	return slices.ContainsFunc(rest[:min(len(rest), p.segmentLimit())], func(args [][]byte) bool {
		spec := p.h.TableFor(p.s).Find(args)
		return spec != nil && (spec.Flags&command.DenyOOM != 0 || (spec.IsScript && !spec.ChangesNothing()) ||
			(spec.Inner != nil && p.h.DeniesOOM(args)))
	})
}

// waitEviction resumes when eviction has caught up or evictionTimeout has passed. One client polls for all.
func (p *pipeline) waitEviction() {
	_, _, _ = p.owner.eviction.Do("", func() (any, error) {
		ticker := time.NewTicker(evictionPollInterval)
		defer ticker.Stop()
		for deadline := time.Now().Add(evictionTimeout); p.h.Evicting() && time.Now().Before(deadline); {
			<-ticker.C
		}
		return nil, nil
	})
	p.waited, p.clock = true, p.h.Now() // as in Redis, eviction is not part of a command's duration
	p.resume()
}

// paused reports whether the next command has to wait for the end of a CLIENT PAUSE.
func (p *pipeline) paused() bool {
	mode := p.h.Clients.Paused()
	return mode != frontend.NotPaused && p.heldBy(mode, p.batch[p.next])
}

// heldBy reports whether a pause blocks a command. As in Redis, replicas and malformed commands are exempt.
func (p *pipeline) heldBy(mode frontend.PauseMode, args [][]byte) bool {
	table := p.h.TableFor(p.s)
	spec := table.Find(args)
	if spec == nil || !spec.ArityOK(len(args)) || p.s.Replica || runsInPause(spec) {
		return false
	}
	if mode == frontend.PauseAll {
		return true
	}
	if spec.FullName() == "exec" {
		return slices.ContainsFunc(p.s.Transaction.Commands, func(args [][]byte) bool {
			return p.mayReplicate(p.h.Table(), args)
		})
	}
	return p.mayReplicate(table, args)
}

// runsInPause reports whether a command is exempt even from CLIENT PAUSE ALL. A backup pauses each node, runs BACKUP,
// and ends the pause early; a Sentinel is not paused with its master.
func runsInPause(s *command.Spec) bool {
	return s.FullName() == "client|pause" || s.FullName() == "client|unpause" ||
		(s.Parent != nil && (s.Parent.Name == "backup" || s.Parent.Name == "sentinel"))
}

// mayReplicate reports whether CLIENT PAUSE WRITE holds a command: Redis might send it to its replicas.
func (p *pipeline) mayReplicate(table *command.Table, args [][]byte) bool {
	spec := table.Find(args)
	switch {
	case spec == nil || !spec.Fits(len(args)):
		return false
	case spec.Inner != nil:
		_, rest := command.CutInner(args)
		if len(rest) == 0 {
			return false
		}
		inner := p.h.PublicTable().Find(rest)
		return inner != nil && (inner.Inner != nil || p.mayReplicate(p.h.PublicTable(), rest))
	case spec.IsScript && spec.Flags&command.ReadOnly == 0:
		return p.h.ScriptCache.Flags(spec, args[1])&script.NoWrites == 0
	default:
		return spec.Flags&command.WriteFlag != 0 || spec.Publishes() || spec.FullName() == "pfcount"
	}
}

// waitPause resumes when the pause ends. Until then the client counts as blocked, and receives its earlier replies and
// its messages. If it disconnects or the node stops meanwhile, its remaining commands are dropped.
func (p *pipeline) waitPause() {
	transaction.KeepQueued(p.s)
	p.request.Args = nil
	p.next++ // copyBatch starts at the command before next
	p.copyBatch()
	p.next--
	p.s.BeginWait(p.copied)
	p.s.Close = (p.awaitUnpause() != nil && p.paused()) || p.s.Killed()
	p.s.EndWait()
	p.resume()
}

// awaitUnpause blocks until the pause ends. It fails if the connection or the node ends first.
func (p *pipeline) awaitUnpause() error {
	err := p.h.Clients.AwaitUnpause(p.s.Context())
	p.clock = p.h.Now() // the pause is not part of the command's duration
	return err
}
