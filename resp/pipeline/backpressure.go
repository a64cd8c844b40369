package pipeline

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

const (
	// MaxSegment and maxAside bound the commands that go to the cluster together, and the bytes of replies put aside:
	// what a segment answers is in memory before the first of it is sent.
	MaxSegment = 512
	maxAside   = 1 << 20
	// largeOutput is how many bytes of replies may wait for a client while more of its commands run.
	largeOutput = 2 << 20
	// segmentOutput is about how many bytes the replies of a segment may come to, by those of the one before.
	segmentOutput = 4 << 20
)

// segmentLimit is how many commands may go to the cluster together. How long their replies are is not known before: the
// more clients leave unread, the fewer there are.
func (p *pipeline) segmentLimit() int {
	most := MaxSegment
	if p.s.Stretch > 0 {
		most = p.s.Stretch
	}
	if unread := p.owner.unread.Load(); unread > largeAtOnce {
		most = min(most, max(1, 16>>(unread/largeAtOnce)))
	}
	return most
}

// measure sets the length of the next segment by the replies of this one.
func (p *pipeline) measure() {
	if p.used == 0 {
		return
	}
	bytes := 0
	for _, c := range p.commands[:p.used] {
		bytes += len(c.Reply)
	}
	p.s.Stretch = max(1, min(segmentOutput*p.used/(bytes+1), 4*p.segmentLimit(), MaxSegment))
}

// waitReader goes on when the client has taken nearly all replies. It may send on meanwhile.
func (p *pipeline) waitReader(unread int64) {
	replies := p.s.Out.Buf
	p.s.Out.Buf = nil
	sent := p.s.Send(replies)
	if !sent {
		p.s.Close = true
	}
	p.owner.unread.Add(-unread)
	p.clock = p.h.Now() // the time that the client takes is no command's
	p.resume()
}

// Clients can write faster than keys are evicted. So a segment that begins with a command which may need memory waits
// while room is being made. It is never refused for that: what has waited for long goes on, and a little more than
// maxmemory may be taken.
const (
	roomInterval = time.Millisecond
	roomPatience = 2 * time.Second
)

// crowded reports whether the next segment has to wait for room, once.
func (p *pipeline) crowded() bool {
	if p.waited || !p.h.Crowded() {
		return false
	}
	spec := p.h.TableFor(p.s).Find(p.batch[p.next])
	return spec != nil && spec.Flags&command.DenyOOM != 0
}

// waitRoom goes on when there is room again, or the time for that is up.
func (p *pipeline) waitRoom() {
	ticker := time.NewTicker(roomInterval)
	defer ticker.Stop()
	for deadline := time.Now().Add(roomPatience); p.h.Crowded() && time.Now().Before(deadline); {
		<-ticker.C
	}
	p.waited = true
	p.resume()
}

// paused reports whether the next command has to wait for the end of a CLIENT PAUSE.
func (p *pipeline) paused() bool {
	mode := p.h.Clients.Paused()
	return mode != frontend.NotPaused && p.heldBy(mode, p.batch[p.next])
}

// heldBy reports whether a pause holds a command. As in Redis it holds no replica, and no malformed command.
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
		s.Parent != nil && (s.Parent.Name == "backup" || s.Parent.Name == "sentinel")
}

// mayReplicate reports whether CLIENT PAUSE WRITE holds a command: Redis might send it to its replicas.
func (p *pipeline) mayReplicate(table *command.Table, args [][]byte) bool {
	spec := table.Find(args)
	switch {
	case spec == nil || !spec.Fits(len(args)):
		return false
	case spec.Inner != nil:
		end := slices.IndexFunc(args, func(arg []byte) bool { return string(arg) == "--" })
		if end < 0 || end+1 == len(args) {
			return false
		}
		inner := p.h.PublicTable().Find(args[end+1:])
		return inner != nil && (inner.Inner != nil || p.mayReplicate(p.h.PublicTable(), args[end+1:]))
	case spec.Steps && spec.Flags&command.ReadOnly == 0:
		return !p.owner.DeclaresNoWrites(spec, args[1])
	default:
		return spec.Flags&command.WriteFlag != 0 || spec.Publishes() || spec.FullName() == "pfcount"
	}
}

// waitPause goes on when the pause is over. Until then the client counts as blocked: it gets its earlier replies and
// its messages. One that hangs up meanwhile is not served any more.
func (p *pipeline) waitPause() {
	transaction.KeepQueued(p.s)
	p.request.Args = nil
	p.next++ // own copies from the command before next
	p.own()
	p.next--
	p.s.BeginWait(p.copied)
	if over := p.h.Clients.PauseEnded(); over != nil {
		select {
		case <-over:
		case <-p.s.Context().Done():
			p.s.Close = p.paused()
		}
	}
	p.s.EndWait()
	p.clock = p.h.Now() // the pause is not part of the command's duration
	p.resume()
}
