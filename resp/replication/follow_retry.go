package replication

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
	"github.com/kindredkv/kindred/resp/rdb"
)

// permanentPrefixes begin the error replies that a retry would get again.
var permanentPrefixes = []string{"NOAUTH", "WRONGPASS", "NOPERM", "ERR unknown command", "ERR invalid password"}

// permanent reports whether an error needs an operator's action.
func permanent(err error) bool {
	if refused, ok := errors.AsType[refusal](err); ok {
		return slices.ContainsFunc(permanentPrefixes,
			func(text string) bool { return strings.HasPrefix(string(refused), text) })
	}
	causes := []error{errWritten, errLoop, errUnsupported, rdb.ErrFormat, rdb.ErrChecksum, rdb.ErrNoFile}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// attempt is the outcome of one connection to a master.
type attempt struct {
	full     bool // the master was asked for a snapshot, which costs it a fork
	advanced bool // commands of the stream were applied
	took     time.Duration
	err      error // why it ended; never nil
}

// pauses spaces the connections to a master, and more widely those that ask for a snapshot.
type pauses struct{ connections, snapshots throttle.Backoff }

func newPauses() pauses {
	return pauses{
		connections: throttle.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second},
		snapshots:   throttle.Backoff{Min: time.Second, Max: time.Minute},
	}
}

// after is the pause after an attempt. The first snapshot in a row counts as any other connection.
func (p *pauses) after(a attempt) time.Duration {
	if a.advanced && (!a.full || a.took > time.Minute) {
		*p = newPauses()
	}
	pause := p.connections.Record(a.err)
	if a.full {
		if longer := p.snapshots.Record(a.err); longer > p.snapshots.Min {
			return longer
		}
	}
	return pause
}
