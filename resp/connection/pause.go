package connection

import (
	"math"
	"time"

	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// maxPause is the longest pause, in milliseconds, that fits a time.Duration. Longer ones are cut to its 292 years.
const maxPause = math.MaxInt64 / int64(time.Millisecond)

// CLIENT PAUSE milliseconds [WRITE | ALL]
func clientPause(r *command.Request) {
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
	ms, ok := wire.ParseInt(r.Args[2])
	switch {
	case !ok:
		r.Fail("ERR timeout is not an integer or out of range")
	case ms < 0:
		r.Fail("ERR timeout is negative")
	case ms > math.MaxInt64-r.Handler.Now().UnixMilli():
		r.Fail("ERR timeout is out of range")
	default:
		r.Handler.Clients.Pause(mode, time.Duration(min(ms, maxPause))*time.Millisecond)
		runOnPeers(r, r.Args)
		r.Handler.DrainWrites()
		r.OK()
	}
}

// CLIENT UNPAUSE
func clientUnpause(r *command.Request) {
	r.Handler.Clients.Unpause()
	runOnPeers(r, r.Args)
	r.OK()
}
