package antientropy

import "errors"

var (
	// ErrNotShared means that the responder does not see a slot as replicated by both nodes, because their rings differ
	// temporarily. Peers recognize it by its text.
	ErrNotShared = errors.New("not a slot that both nodes replicate")
	// ErrTooOld means that a message was in flight for longer than the timeout.
	ErrTooOld = errors.New("the message is too old")
	// ErrRunning means that a manual repair is already running.
	ErrRunning = errors.New("a run of repair is under way")
)
