package data

import (
	"bytes"
	"slices"
	"time"

	"github.com/kindredkv/kindred/resp/command"
)

// A blocking move waits only for its source. Its attempt is the move of the same name without the timeout.

// readMove reads source destination LEFT|RIGHT LEFT|RIGHT timeout, and the options of BLMOVEM.
func readMove(r *command.Request) (w command.Wanted, ok bool) {
	if _, _, ok := ends(r.Args); !ok {
		r.Fail(command.ErrSyntax)
		return w, false
	}
	if w, ok = waitForSource(r, 5); !ok {
		return w, false
	}
	q, failure := parseListMove(r.Args, r.Args[6:])
	if failure != "" {
		r.Fail(failure)
		return w, false
	}
	w.Count, w.Exact = q.count, q.exact
	return w, true
}

// readPopPush reads source destination timeout.
func readPopPush(r *command.Request) (command.Wanted, bool) { return waitForSource(r, 3) }

// readScoredMove reads source destination MIN|MAX timeout [COUNT count].
func readScoredMove(r *command.Request) (w command.Wanted, ok bool) {
	if !r.Is(3, "min") && !r.Is(3, "max") {
		r.Fail(command.ErrSyntax)
		return w, false
	}
	if w, ok = waitForSource(r, 4); !ok {
		return w, false
	}
	count, failure := parseMoveCount(r.Args[5:], 1)
	if failure != "" {
		r.Fail(failure)
		return w, false
	}
	w.Count = count
	if bytes.Equal(r.Args[1], r.Args[2]) { // nothing moves from a key to itself, so the wait ends at once
		w.Timeout = time.Nanosecond
	}
	return w, true
}

func waitForSource(r *command.Request, timeoutAt int) (w command.Wanted, ok bool) {
	w.First, w.Last = 1, 1
	w.Timeout, ok = WaitTime(r, timeoutAt)
	return w, ok
}

func attemptMove(args [][]byte, _ *command.Wanted, _ [][]byte) [][]byte {
	return [][]byte{[]byte("lmove"), args[1], args[2], args[3], args[4]}
}

func attemptPopPush(args [][]byte, _ *command.Wanted, _ [][]byte) [][]byte {
	return [][]byte{[]byte("rpoplpush"), args[1], args[2]}
}

func attemptManyMove(args [][]byte, w *command.Wanted, _ [][]byte) [][]byte {
	attempt := slices.Concat([][]byte{[]byte("lmovem")}, args[1:5])
	if len(args) > 6 {
		attempt = append(attempt, args[6], digitsOf(w.Count), args[8])
	}
	return attempt
}

func attemptScoredMove(args [][]byte, w *command.Wanted, _ [][]byte) [][]byte {
	return [][]byte{[]byte("zmove"), args[1], args[2], args[3], []byte("count"), digitsOf(w.Count)}
}
