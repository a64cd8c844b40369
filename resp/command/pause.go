package command

import (
	"time"

	"github.com/kindredkv/kindred/resp/frontend"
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
