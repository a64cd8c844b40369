package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/server/archive"
)

const (
	// restoredBytes is the batch size of one command; larger objects exceed it.
	restoredBytes = 512 << 10
	// restoreTimeout is how long a unit is retried while nodes are down.
	restoreTimeout = 2 * time.Minute
	// maxArgument is the size of the arguments that a long object is split into: a 512 MB string would not fit in one.
	maxArgument = 128 << 20
)

// restoreWriter writes units through one node, and fails over to another.
type restoreWriter struct {
	*restorer
	ctx           context.Context
	next          int // the member to connect to
	node          *client
	batch         []byte
	skipped       *object.Key // the key whose remaining parts are skipped
	rejected      error       // names the keys of the unit that the cluster will never accept
	written, kept int64
	wholeStrings  bool // the cluster takes no backup.Range
}

func (w *restoreWriter) close() {
	if w.node != nil {
		w.node.close()
		w.node = nil
	}
}

// unit writes a unit. Writes are idempotent, so a failed attempt is retried from the beginning.
func (w *restoreWriter) unit(unit int) error {
	for begun, try := time.Now(), 0; ; try++ {
		w.batch, w.written, w.kept, w.skipped, w.rejected = w.batch[:0], 0, 0, nil, nil
		err := w.connectAny()
		if err == nil {
			err = w.writeUnit(unit)
		}
		if err == nil {
			w.mu.Lock()
			defer w.mu.Unlock()
			if try > 0 {
				w.written, w.kept = w.written+w.kept, 0 // the kept keys come from earlier attempts
			}
			w.result.Written += w.written
			w.result.Kept += w.kept
			w.incomplete = errors.Join(w.incomplete, w.rejected)
			return nil
		}
		w.close()
		if !w.wholeStrings && refusesRanges(err) {
			w.wholeStrings = true
			continue
		}
		if !retryable(err) || time.Since(begun) > restoreTimeout || w.ctx.Err() != nil {
			return err
		}
		warn(err)
		select {
		case <-time.After(time.Second):
		case <-w.ctx.Done():
			return context.Cause(w.ctx)
		}
	}
}

// writeUnit makes one attempt at a unit.
func (w *restoreWriter) writeUnit(unit int) error {
	live := &liveFilter{visit: w.record, now: func() int64 { return time.Now().UnixMilli() }}
	visit, finish := (&restJoiner{visit: live.add}).add, w.flush
	if w.manifest.Logical {
		dumps := &dumpWriter{restoreWriter: w, db: -1}
		visit, finish = dumps.add, dumps.drain
	} else if !w.wholeStrings {
		visit = (&stringSplitter{visit: visit}).add
	}
	var err error
	if unit == w.reader.Units() {
		err = w.replay.records(visit)
	} else {
		err = w.reader.Unit(w.ctx, unit, func(r backup.Record) error {
			if w.replay.keys[r.Key] || !w.selects(w.clientDB(r.Key), r.Key.Name) {
				return nil
			}
			return visit(r)
		})
	}
	if w.Partial && archive.IsDamage(err) {
		w.rejected, err = errors.Join(w.rejected, fmt.Errorf("some keys were not restored: %w", err)), nil
	}
	if err != nil {
		return err
	}
	return finish()
}

// refusal is a retryable error for keys that nodes rejected.
type refusal struct {
	address string
	keys    int64
	why     string // the first one's error reply
}

func (r refusal) Error() string {
	return fmt.Sprintf("%s: %d keys were refused: %s", r.address, r.keys, r.why)
}

// retryable reports whether an error may be transient: a lost node or a missing quorum.
func retryable(err error) bool {
	if replyError(err) != "" {
		return lacksQuorum(err)
	}
	return errors.As(err, new(refusal)) || (errors.As(err, new(nodeError)) && !errors.Is(err, errOtherCluster))
}

func (w *restoreWriter) connectAny() (err error) {
	for range w.members {
		if w.node != nil {
			return nil
		}
		m := &w.members[w.next%len(w.members)]
		w.next++
		w.node, err = w.connectTo(w.addressOf(m))
		if err != nil {
			w.node = nil
		}
	}
	return err
}

// record writes the next record of a unit, which has its whole encoding.
func (w *restoreWriter) record(r backup.Record) error {
	key := r.Key
	r.Key.DB = uint8(w.clientDB(key))
	switch {
	case w.skipped != nil && key == *w.skipped && r.Form != backup.Whole && r.Form != backup.First:
		return nil
	case r.Size > backup.PageBytes && r.Form != backup.Range:
		return w.long(key, r)
	}
	w.batch = r.Append(w.batch)
	// Last must not run after an earlier part has failed: a retry would keep the key as if it were complete.
	if len(w.batch) >= restoredBytes || (r.Form != backup.Whole && r.Form != backup.Last) {
		return w.flush()
	}
	return nil
}

// selects reports whether the options select a key.
func (c *RestoreCommand) selects(db int, name string) bool {
	return !command.IsCheckpoint(db, name) && (len(c.DB) == 0 || slices.Contains(c.DB, db)) &&
		(len(c.Match) == 0 || slices.ContainsFunc(c.Match, func(p string) bool { return glob.Match(p, name) }))
}

// flush writes the current batch.
func (w *restoreWriter) flush() error {
	if len(w.batch) == 0 {
		return nil
	}
	reply, err := w.node.doSlow("BACKUP", "WRITE", w.mode(), w.batch)
	w.batch = w.batch[:0]
	return w.take(reply, err)
}

func (w *restoreWriter) mode() string {
	if w.Replace {
		return "REPLACE"
	}
	return "KEEP"
}

// take parses the reply to BACKUP WRITE.
func (w *restoreWriter) take(reply any, err error) error {
	var written, kept, refused int64
	var why string
	list, err := redis.Values(reply, err)
	if err == nil {
		_, err = redis.Scan(list, &written, &kept, &refused, &why)
	}
	if err != nil {
		return explain(w.node.address, err)
	}
	w.written += written
	w.kept += kept
	if refused > 0 {
		return refusal{w.node.address, refused, why}
	}
	return nil
}

// long writes a long record in a command of its own, and skips its key if the cluster will never accept it.
func (w *restoreWriter) long(key object.Key, r backup.Record) error {
	if err := w.flush(); err != nil {
		return err
	}
	args := []any{"WRITE", w.mode(), r.AppendHead(nil)}
	for piece := range slices.Chunk(r.Object, maxArgument) {
		args = append(args, piece)
	}
	err := w.take(w.node.doSlow("BACKUP", args...))
	if r, refused := errors.AsType[refusal](err); refused && strings.HasPrefix(r.why, "ERR ") {
		w.skipped = &key
		w.rejected = errors.Join(w.rejected, fmt.Errorf("%.100q was not restored: %s", key.Name, plain(r.why)))
		return nil
	}
	return err
}
