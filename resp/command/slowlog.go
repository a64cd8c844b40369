package command

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
)

// slowlog keeps the latest slow commands or, for COMMANDLOG, large ones. The newest is last.
type slowlog struct {
	mu      sync.Mutex // guards the fields below
	entries []slowEntry
	nextID  int64
}

type slowEntry struct {
	ID      int64
	at      time.Time
	amount  int64 // microseconds, or bytes
	args    [][]byte
	address string
	name    string
}

// addEach logs the recorder's commands, which took duration each, and trims the log to limit entries.
func (l *slowlog) addEach(rec *Recorder, duration time.Duration, now time.Time, limit int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := max(0, len(rec.counts)-limit)
	l.nextID += int64(from)
	for _, c := range rec.counts[from:] {
		if rec.loggable(c) && c.spec.Flags&SkipSlowlog == 0 {
			l.keep(rec, c.args, duration.Microseconds(), now)
		}
	}
	l.trim(limit)
}

// addSlowest logs the recorder's commands, which took elapsed together, as one entry. That names the command most
// likely to have been slow, and says how many others there were.
func (l *slowlog) addSlowest(rec *Recorder, elapsed time.Duration, now time.Time, limit int) {
	var slowest specCount
	others := int64(-1)
	for _, c := range rec.counts {
		if !rec.loggable(c) {
			continue
		}
		if c.spec.Flags&SkipSlowlog == 0 && c.spec.Name != "multi" {
			others += c.n
		}
		if slowest.spec == nil || cmp.Or(c.spec.slowness()-slowest.spec.slowness(), int(slowest.n-c.n)) > 0 {
			slowest = c
		}
	}
	if slowest.spec == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keep(rec, slowest.args, elapsed.Microseconds(), now)
	if e := &l.entries[len(l.entries)-1]; others > 0 {
		e.args = append(e.args, fmt.Appendf(nil, "... (timed with %d more commands)", others))
	}
	l.trim(limit)
}

// loggable reports false for a prefix such as QUORUM, whose command is counted too, and for the script debugger's
// commands.
func (rec *Recorder) loggable(c specCount) bool {
	return rec.h.table.Find(c.args) == c.spec && !c.spec.Wraps(c.args)
}

// slowness ranks commands by how likely they are to take long. EXEC is logged only if its commands have not run.
func (s *Spec) slowness() int {
	switch {
	case s.Name == "multi":
		return 0
	case s.Flags&SkipSlowlog != 0:
		return 1
	case s.IsScript:
		return 4
	case s.Flags&Fast != 0 || s.Complexity == "O(1)":
		return 2
	}
	return 3
}

// keep adds an entry. mu is held.
func (l *slowlog) keep(rec *Recorder, args [][]byte, amount int64, now time.Time) {
	l.entries = append(l.entries, slowEntry{
		ID: l.nextID, at: now, amount: amount, args: rec.h.slowArgs(args), address: rec.s.RemoteAddr, name: rec.s.Name,
	})
	l.nextID++
}

// trim drops the oldest entries beyond a limit. mu is held.
func (l *slowlog) trim(limit int) {
	if over := len(l.entries) - max(0, limit); over > 0 {
		l.entries = slices.Delete(l.entries, 0, over)
	}
}

// slowArgs is what an entry keeps of a command: the first arguments and the beginnings of long ones, without passwords.
func (h *Handler) slowArgs(args [][]byte) [][]byte {
	settings, kept := h.Settings(), args
	maxArgs, maxBytes := max(settings.SlowlogMaxArgs, 1), settings.SlowlogMaxArgBytes
	if len(args) > maxArgs {
		kept = args[:maxArgs-1]
	}
	out := make([][]byte, 0, len(kept)+1)
	secret := h.SecretsOf(args)
	for i, arg := range kept {
		switch {
		case secret(i):
			out = append(out, []byte("(redacted)"))
		case len(arg) > maxBytes:
			out = append(out,
				fmt.Appendf(bytes.Clone(arg[:maxBytes]), "... (%d more bytes)", len(arg)-maxBytes))
		default:
			out = append(out, bytes.Clone(arg))
		}
	}
	if len(args) > maxArgs {
		out = append(out, fmt.Appendf(nil, "... (%d more arguments)", len(args)-maxArgs+1))
	}
	return out
}

// latest returns up to count entries, newest first, or all if count is negative.
func (l *slowlog) latest(count int64) []slowEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if count < 0 || count > int64(len(l.entries)) {
		count = int64(len(l.entries))
	}
	out := make([]slowEntry, 0, count)
	for i := len(l.entries) - 1; int64(len(out)) < count; i-- {
		out = append(out, l.entries[i])
	}
	return out
}

// Slow summarizes SLOWLOG.
type Slow struct {
	Length int
	// LastID and Last are the number and the duration of the newest entry.
	LastID int64
	Last   time.Duration
}

// Slow returns a summary of SLOWLOG.
func (h *Handler) Slow() Slow {
	entries := h.slowlog.latest(-1)
	out := Slow{Length: len(entries)}
	if len(entries) > 0 {
		out.LastID, out.Last = entries[0].ID, time.Duration(entries[0].amount)*time.Microsecond
	}
	return out
}

func SlowlogSpec() Spec {
	const flags = Admin | Loading | Stale
	return Spec{
		Name: "slowlog", Arity: -2, Group: "server", Since: "2.2.12", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about slow commands.",
		Subcommands: []Spec{
			{
				Name: "get", Arity: -2, Flags: flags,
				Tips:  []string{"request_policy:all_nodes", "nondeterministic_output"},
				Group: "server", Since: "2.2.12", Usage: "[<count>]",
				Complexity: "O(N) where N is the number of entries returned",
				Summary:    "Returns the latest slow commands, 10 by default, -1 for all.", MayWait: slowlogGet,
			},
			{
				Name: "len", Arity: 2, Flags: flags,
				Tips:  []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
				Group: "server", Since: "2.2.12", Complexity: "O(1)",
				Summary: "Returns the number of entries.", MayWait: slowlogLen,
			},
			{
				Name: "reset", Arity: 2, Flags: flags,
				Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Group: "server", Since: "2.2.12", Complexity: "O(N) where N is the number of entries in the slowlog",
				Summary: "Removes all entries.", MayWait: slowlogReset,
			},
			HelpSpec("6.2.0", "server", 0),
		},
	}
}

// SLOWLOG GET [count]
func slowlogGet(r *Request) {
	count := int64(10)
	if len(r.Args) > 3 {
		r.FailSubcommand()
		return
	}
	if len(r.Args) == 3 {
		var ok bool
		count, ok = logCount(r)
		if !ok {
			return
		}
	}
	r.Handler.slowlog.write(r.Reply, count)
}

// logCount parses argument 2 as a number of entries. On failure it replies with an error.
func logCount(r *Request) (count int64, ok bool) {
	count, ok = wire.ParseInt(r.Args[2])
	if !ok || count < -1 {
		r.Fail("ERR count should be greater than or equal to -1")
		return 0, false
	}
	return count, true
}

// write replies with the newest entries.
func (l *slowlog) write(w *resp.Writer, count int64) {
	entries := l.latest(count)
	w.Array(len(entries))
	for _, e := range entries {
		w.Array(6)
		w.Int(e.ID)
		w.Int(e.at.Unix())
		w.Int(e.amount)
		w.Array(len(e.args))
		for _, arg := range e.args {
			w.Bulk(arg)
		}
		w.BulkString(e.address)
		w.BulkString(e.name)
	}
}

func slowlogLen(r *Request) { r.Reply.Int(int64(len(r.Handler.slowlog.latest(math.MaxInt64)))) }

func slowlogReset(r *Request) {
	r.Handler.slowlog.reset()
	r.OK()
}

func (l *slowlog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}
