package command

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

const (
	// maxPause is the longest pause in milliseconds: what a time.Duration can hold.
	maxPause = int64(1<<63-1) / int64(time.Millisecond)
	// drainTimeout bounds how long CLIENT PAUSE waits for the writes that began before it.
	drainTimeout = 200 * time.Millisecond
)

// CLIENT PAUSE milliseconds [WRITE | ALL]
func clientPause(r *Request) {
	mode := frontend.PauseAll
	switch {
	case len(r.Args) > 4:
		r.FailSubcommand()
		return
	case len(r.Args) == 4 && r.Is(3, "write"):
		mode = frontend.PauseWrites
	case len(r.Args) == 4 && !r.Is(3, "all"):
		r.Fail("ERR CLIENT PAUSE mode must be WRITE or ALL")
		return
	}
	ms, ok := ParseInt(r.Args[2])
	switch {
	case !ok:
		r.Fail("ERR timeout is not an integer or out of range")
	case ms < 0:
		r.Fail("ERR timeout is negative")
	case ms > maxPause:
		r.Fail("ERR timeout is out of range")
	default:
		r.Handler.Clients.Pause(mode, time.Duration(ms)*time.Millisecond)
		r.askOthers(r.Args)
		r.Handler.drainWrites()
		r.OK()
	}
}

// drainWrites waits for the writes that are in flight, so that the data stands still when CLIENT PAUSE has answered.
func (h *Handler) drainWrites() {
	for range drainTimeout / time.Millisecond {
		if !h.wrote.Load() || h.Cluster.Quiet() {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// CLIENT UNPAUSE
func clientUnpause(r *Request) {
	r.Handler.Clients.Unpause()
	r.askOthers(r.Args)
	r.OK()
}

// paused reports whether the next command has to wait for the end of a CLIENT PAUSE.
func (p *pipeline) paused() bool {
	mode := p.h.Clients.Paused()
	return mode != frontend.NotPaused && p.heldBy(mode, p.batch[p.next])
}

// heldBy reports whether a pause holds a command. As in Redis it holds no replica, and no malformed command.
func (p *pipeline) heldBy(mode frontend.PauseMode, args [][]byte) bool {
	table := p.h.rows(p.s)
	spec := table.Find(args)
	if spec == nil || !spec.arityOK(len(args)) || p.s.Replica || spec.runsInPause() {
		return false
	}
	if mode == frontend.PauseAll {
		return true
	}
	if spec.fullName == "exec" {
		return slices.ContainsFunc(p.s.Transaction.Commands, func(args [][]byte) bool {
			return p.mayReplicate(p.h.table, args)
		})
	}
	return p.mayReplicate(table, args)
}

// runsInPause reports whether a command is exempt even from CLIENT PAUSE ALL. A backup pauses each node, runs BACKUP,
// and ends the pause early; a Sentinel is not paused with its master.
func (s *Spec) runsInPause() bool {
	return s.fullName == "client|pause" || s.fullName == "client|unpause" ||
		s.Parent != nil && (s.Parent.Name == "backup" || s.Parent.Name == "sentinel")
}

// mayReplicate reports whether CLIENT PAUSE WRITE holds a command: Redis might send it to its replicas.
func (p *pipeline) mayReplicate(table *Table, args [][]byte) bool {
	spec := table.Find(args)
	switch {
	case spec == nil || !spec.fits(len(args)):
		return false
	case spec.Inner != nil:
		end := slices.IndexFunc(args, func(arg []byte) bool { return string(arg) == "--" })
		if end < 0 || end+1 == len(args) {
			return false
		}
		inner := p.h.public.Find(args[end+1:])
		return inner != nil && (inner.Inner != nil || p.mayReplicate(p.h.public, args[end+1:]))
	case spec.Steps && spec.Flags&ReadOnly == 0:
		return !p.declaresNoWrites(spec, args[1])
	default:
		return spec.Flags&WriteFlag != 0 || spec.publishes() || spec.fullName == "pfcount"
	}
}

// waitPause goes on when the pause is over. Until then the client counts as blocked: it gets its earlier replies and
// its messages. One that hangs up meanwhile is not served any more.
func (p *pipeline) waitPause() {
	p.keepQueued()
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
	p.goOn()
}

// declaresNoWrites reports whether the script or function that a command names has the flag no-writes.
func (p *pipeline) declaresNoWrites(spec *Spec, name []byte) bool {
	var flags script.Flags
	switch scripts := &p.h.scripts; spec.Name {
	case "eval":
		if s, err := script.Compile(string(name)); err == nil {
			flags = s.Flags
		}
	case "evalsha":
		if s := scripts.find(name); s != nil {
			flags = s.Flags
		}
	case "fcall":
		r := &Request{Handler: p.h, Session: p.s, spec: spec}
		if f, ok := scripts.known(&scriptHost{r: r}).functions[string(name)]; ok {
			flags = f.Flags
		}
	}
	return flags&script.NoWrites != 0
}
