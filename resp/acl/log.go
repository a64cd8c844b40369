package acl

import (
	"slices"
	"sync"
	"time"
)

// Context says where a denied command was issued.
type Context string

// Contexts, as ACL LOG names them.
const (
	TopLevel Context = "toplevel"
	Multi    Context = "multi"
	Script   Context = "lua"
)

// reasons holds the names of the Denied values.
var reasons = [...]string{"", "command", "key", "channel", "auth"}

func (d Denied) String() string { return reasons[d] }

// Entry is an entry of ACL LOG: one denial, or several similar ones.
type Entry struct {
	ID      int64
	Count   int64
	Reason  Denied
	Context Context
	// Object is the denied command, key or channel, or the command that failed to authenticate.
	Object string
	User   string
	// Client describes the most recently denied connection.
	Client           string
	Created, Updated time.Time
}

// A denial is merged into a similar entry that was updated within mergeWindow and is among the latest mergeDepth
// entries.
const (
	mergeWindow = time.Minute
	mergeDepth  = 10
)

func (e *Entry) similar(o *Entry) bool {
	return e.Reason == o.Reason && e.Context == o.Context && e.Object == o.Object && e.User == o.User &&
		o.Updated.Sub(e.Updated).Abs() <= mergeWindow
}

// Log holds recent denials. It is safe for concurrent use, and the zero Log is empty.
type Log struct {
	mu      sync.Mutex
	next    int64
	entries []Entry // newest first
	refused [len(reasons)]uint64
}

// Add records a denial, filling in its ID, Count and Created, and trims the log to limit entries.
func (l *Log) Add(e Entry, limit int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refused[e.Reason]++
	e.Created, e.Count = e.Updated, 1
	at := slices.IndexFunc(l.entries[:min(mergeDepth, len(l.entries))], func(o Entry) bool { return o.similar(&e) })
	if at >= 0 {
		old := l.entries[at]
		l.entries = slices.Delete(l.entries, at, at+1)
		e.ID, e.Created, e.Count = old.ID, old.Created, old.Count+1
	} else {
		e.ID = l.next
		l.next++
	}
	l.entries = slices.Insert(l.entries, 0, e)
	if len(l.entries) > limit {
		clear(l.entries[limit:])
		l.entries = l.entries[:limit]
	}
}

// Last returns up to n entries, newest first.
func (l *Log) Last(n int) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries[:min(n, len(l.entries))])
}

// Reset removes all entries.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// Refused returns the number of denials for a reason since startup.
func (l *Log) Refused(why Denied) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refused[why]
}
