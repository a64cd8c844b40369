package replication

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// eofMarkerBytes is the length of the marker that ends a snapshot of unknown size.
const eofMarkerBytes = 40

// snapshot loads a snapshot: $SIZE or $EOF:MARKER, an RDB file, and the marker. It returns the stream that follows.
func (f *sourceFollower) snapshot(ctx context.Context, in io.Reader, from syncReply) (io.Reader, error) {
	var stale *sweep // nil: the cluster has nothing that the snapshot replaces
	f.change(func(p *Progress) {
		if p.Overwrites || p.Marks != "" || f.target().Replace {
			stale = &sweep{h: f.s.o.Handler, conn: f.s.newConn(), slots: f.slots}
		}
		p.Phase, p.ReplID, p.Offset, p.Error, p.Size, p.Lag = command.FollowSnapshot, "", from.offset, "", 0, 0
		p.History, p.Overwrites, p.InDoubt, p.Refused, p.Reasons = from.replID, true, false, 0, nil
		f.arrivals, f.here = nil, false
	})
	if err := f.s.saveProgress(f); err != nil {
		return nil, err
	}
	r := bufio.NewReader(in)
	head, before, err := snapshotHead(r)
	if err != nil {
		return nil, err
	}
	mark, _ := strings.CutPrefix(head, "EOF:")
	if size, err := strconv.ParseInt(head, 10, 64); err == nil {
		f.change(func(p *Progress) { p.Size = size })
		mark = ""
	} else if len(mark) != eofMarkerBytes {
		return nil, fmt.Errorf("it begins with %.60q", head)
	}
	file := rdb.NewReader(r)
	if err := f.load(ctx, file, stale); err != nil {
		return nil, err
	}
	rest := file.Rest()
	if got := make([]byte, len(mark)); mark != "" {
		if _, err := io.ReadFull(rest, got); err != nil || string(got) != mark {
			return nil, errors.Join(errors.New("the end marker is missing"), err)
		}
	}
	f.stream.Store(before + file.Offset() + int64(len(mark)))
	if err := f.removeStale(ctx, stale); err != nil {
		return nil, err
	}
	// A replica passes on its master's stream, which need not begin with a SELECT.
	db, _ := strconv.Atoi(file.Aux["repl-stream-db"]) // 0 without it
	f.change(func(p *Progress) {
		p.Safe, p.Database = from.offset, max(0, db)
		p.ReplID, p.Marks = from.replID, from.replID+"@"+strconv.FormatInt(from.offset, 10)
	})
	return rest, nil
}

// load applies the keys and functions of a snapshot, and notes the keys in stale.
func (f *sourceFollower) load(ctx context.Context, file *rdb.Reader, stale *sweep) error {
	a, end := f.begin(ctx, ApplierOptions{})
	defer end()
	if err := f.flushFunctions(a, stale != nil); err != nil {
		return err
	}
	var units records
	for {
		record, err := file.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if record.Library == nil && !f.slots.hasKey(record.Key) {
			continue
		}
		u, err := units.unit(record)
		if err != nil {
			return err
		}
		if u.Sets && stale != nil {
			stale.note(u.Database, record.Key)
		}
		if err := a.Do(u); err != nil {
			return err
		}
	}
	for _, key := range file.SkippedKeys {
		f.skip(key.String())
	}
	return a.Wait()
}

// flushFunctions removes the functions that a snapshot replaces. The masters of a Redis Cluster may have different
// ones, so only the first of their snapshots does, while the others wait.
func (f *sourceFollower) flushFunctions(a *Applier, replaces bool) (err error) {
	s := f.s
	s.flushing.Lock()
	defer s.flushing.Unlock()
	_, all := s.saved()
	later := s.flushed || slices.ContainsFunc(all, func(p Progress) bool { return p.Marks != "" })
	if replaces && (f.slots == nil || !later) {
		err = a.Do(&Unit{Commands: [][][]byte{words("FUNCTION", "FLUSH")}})
	}
	if err == nil {
		s.flushed = f.slots != nil
	}
	return err
}

// removeStale removes the keys that the snapshot did not have, unless clients may have written some.
func (f *sourceFollower) removeStale(ctx context.Context, stale *sweep) error {
	if stale == nil {
		return nil
	}
	stale.allowed = f.s.mayReplace
	err := stale.sweep(ctx)
	if stale.removed > 0 {
		f.s.o.Logger.Warn("a full resynchronization has deleted keys that the followed Redis does not have",
			"address", f.progress().Address, "deleted", stale.removed, "received", len(stale.seen))
	}
	return err
}

// snapshotHead returns the line before the RDB file, without its $, and the file's offset.
func snapshotHead(r *bufio.Reader) (head string, before int64, err error) {
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return "", before, err
		}
		before += int64(len(line))
		line = bytes.TrimSpace(line)
		switch {
		case len(line) == 0: // keepalive
		case line[0] == '$':
			return string(line[1:]), before, nil
		default:
			return "", before, fmt.Errorf("it begins with %.60q", line)
		}
	}
}
