package legacy

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/wal"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/internal/wire"
)

// The tags of LogData records in Pebble's batches.
const (
	tagRow    = 'r' // length of the key, key, row; an empty row deletes
	tagCommit = 'q' // run, and number of the commit in that run
)

// loggedRows collects the rows that are in Pebble's log but not in its tables. The earlier program held all of them in
// memory too, and limited them to about 128 MiB.
type loggedRows struct {
	rows   map[string][]byte
	recent *recentCommits
	run    uint64 // the epoch that wrote recent
}

// readLogs reads Pebble's logs from a file number on.
func (l *loggedRows) readLogs(fs disk.FS, dir string, oldest uint64) error {
	logs, err := wal.Scan(wal.Dir{FS: fs, Dirname: dir})
	for _, log := range logs {
		if uint64(log.Num) < oldest {
			continue
		}
		if err := l.readLog(log); err != nil {
			return fmt.Errorf("read log %s: %w", log, err)
		}
	}
	return err
}

// readLog reads one log. Any of them may have a torn end, since it may have been the last of a run.
func (l *loggedRows) readLog(log wal.LogicalLog) error {
	records := log.OpenForRead()
	defer records.Close()
	for batch := new(bytes.Buffer); ; batch.Reset() {
		r, _, err := records.NextRecord()
		if err == nil {
			_, err = batch.ReadFrom(r)
		}
		switch {
		case errors.Is(err, io.EOF) || errors.Is(err, record.ErrUnexpectedEOF):
			return nil
		case record.IsInvalidRecord(err):
			return fmt.Errorf("%w: %w", disk.ErrBroken, err)
		case err != nil:
			return err
		}
		l.recent.skipByChecksum(batch.Bytes())
		if err := l.addBatch(batch.Bytes()); err != nil {
			return err
		}
	}
}

// addBatch collects the rows that a batch only logs, and forgets those that it supersedes in the tables.
func (l *loggedRows) addBatch(batch []byte) error {
	for ops := batchrepr.Read(batch); ; {
		kind, key, value, ok, err := ops.Next()
		switch {
		case err != nil:
			return fmt.Errorf("%w: %w", disk.ErrBroken, err)
		case !ok:
			return nil
		case kind == pebble.InternalKeyKindLogData:
			l.addLogData(key)
		case kind == pebble.InternalKeyKindRangeDelete && string(key) < cellsStart:
			maps.DeleteFunc(l.rows, func(k string, _ []byte) bool { return k >= string(key) && k < string(value) })
		default:
			delete(l.rows, string(key))
		}
	}
}

func (l *loggedRows) addLogData(data []byte) {
	r := wire.NewReader(data)
	switch r.Byte() {
	case tagRow:
		if key := r.Bytes(); !r.Failed() {
			l.rows[string(key)] = bytes.Clone(r.Rest())
		}
	case tagCommit:
		if run, number := r.Uvarint(), r.Uvarint(); !r.Failed() && run == l.run {
			l.recent.skipByNumber(number)
		}
	}
}

// write applies the recent commits that the logs lack, and then writes the collected rows.
func (l *loggedRows) write(db *pebble.DB) (err error) {
	for _, commit := range l.recent.missing() {
		b := db.NewBatch()
		if err = errors.Join(l.addBatch(commit.batch), b.SetRepr(commit.batch)); err == nil {
			err = b.Commit(pebble.NoSync)
		}
		if err = errors.Join(err, b.Close()); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(l.rows)) {
		if row := l.rows[key]; len(row) > 0 {
			err = db.Set([]byte(key), row, pebble.NoSync)
		} else {
			err = db.Delete([]byte(key), pebble.NoSync)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
