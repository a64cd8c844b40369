package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"unsafe"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/wal"

	"github.com/kindredkv/kindred/engine/row"
)

// loggedTag leads a row that is in the log only: its tag, the length of its key, the key and the row. No bytes stand
// for an object that is gone.
const loggedTag = 'r'

func appendLogged(b, key, stored []byte) []byte {
	b = binary.AppendUvarint(append(b, loggedTag), uint64(len(key)))
	return append(append(b, key...), stored...)
}

func splitLogged(b []byte) (key, stored []byte, ok bool) {
	if len(b) == 0 || b[0] != loggedTag {
		return nil, nil, false
	}
	size, n := binary.Uvarint(b[1:])
	if n <= 0 || size > uint64(len(b)-1-n) {
		return nil, nil, false
	}
	b = b[1+n:]
	return b[:size], b[size:], true
}

// recoverLogged gives the tables the rows that only the log has. A run that was closed has left none.
func (d *Disk) recoverLogged(clean bool) error {
	if d.InMemory() {
		return nil
	}
	if clean {
		return d.releaseLogs(d.logs.newest.Load())
	}
	l, err := d.readLogged()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	missing := l.recent.missing()
	if err := d.runAgain(missing, l); err != nil {
		return fmt.Errorf("run the latest commits: %w", err)
	}
	if err := d.writeRecovered(l.rows); err != nil {
		return err
	}
	if err := d.releaseLogs(d.logs.newest.Load()); err != nil {
		return err
	}
	d.options.Logger.Info("the store was recovered", "commits", len(missing))
	return d.outcome(setMetaNumber(d.db, metaRecent, recentRuns(d.epoch, d.epoch), pebble.Sync))
}

// logged are rows by their keys. Many have one piece of memory.
type logged struct {
	rows   map[string][]byte
	chunk  []byte
	recent *follower
	run    uint64 // the run that recent follows
}

// loggedChunk is how large such a piece is, at least.
const loggedChunk = 1 << 20

// keep keeps a copy of a row.
func (l *logged) keep(key, stored []byte) {
	if cap(l.chunk)-len(l.chunk) < len(key)+len(stored) {
		l.chunk = make([]byte, 0, max(loggedChunk, len(key)+len(stored)))
	}
	at := len(l.chunk)
	l.chunk = append(append(l.chunk, key...), stored...)
	l.rows[unsafe.String(&l.chunk[at], len(key))] = l.chunk[at+len(key) : len(l.chunk) : len(l.chunk)]
}

// readLogged reads what the log has of rows that the tables lack.
func (d *Disk) readLogged() (*logged, error) {
	oldest, err := getMetaNumber(d.db, metaLogs)
	if err != nil {
		return nil, err
	}
	files, err := wal.Scan(wal.Dir{FS: d.logs, Dirname: d.options.Dir})
	if err != nil {
		return nil, err
	}
	latest := readRecent(d.options.FS, d.options.Dir, uint64(d.node), d.recentRun)
	l := &logged{rows: map[string][]byte{}, recent: follow(latest), run: d.recentRun}
	for _, file := range files {
		if number := uint64(file.Num); number < oldest || number >= d.logs.newest.Load() {
			continue
		}
		if err := l.read(file); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	return l, nil
}

// read takes in what one file says. The end of each may be torn: it was the last one of a run that crashed.
func (l *logged) read(file wal.LogicalLog) (err error) {
	from := file.OpenForRead()
	defer func() { err = errors.Join(err, from.Close()) }()
	var buf bytes.Buffer
	for {
		r, _, err := from.NextRecord()
		if err == nil {
			buf.Reset()
			_, err = io.Copy(&buf, r)
		}
		switch {
		case errors.Is(err, io.EOF) || errors.Is(err, record.ErrUnexpectedEOF):
			return nil
		case record.IsInvalidRecord(err):
			return fmt.Errorf("%w: %w", ErrBroken, err)
		case err != nil:
			return err
		}
		l.recent.pass(buf.Bytes())
		var batch pebble.Batch
		if err := batch.SetRepr(buf.Bytes()); err != nil {
			return fmt.Errorf("%w: %w", ErrBroken, err)
		}
		if err := l.take(&batch); err != nil {
			return err
		}
	}
}

// take takes in what one batch says: rows for the log only, and those of objects that went to the tables after them.
func (l *logged) take(batch *pebble.Batch) error {
	for ops := batch.Reader(); ; {
		kind, key, value, ok, err := ops.Next()
		if err != nil {
			return fmt.Errorf("%w: %w", ErrBroken, err)
		}
		if !ok {
			return nil
		}
		switch kind {
		case pebble.InternalKeyKindLogData:
			if rowKey, stored, ok := splitLogged(key); ok {
				l.keep(rowKey, stored)
			} else if run, number, ok := splitName(key); ok && run == l.run {
				l.recent.passNumber(number)
			}
		case pebble.InternalKeyKindRangeDelete:
			if string(key) < row.CellsPrefix {
				maps.DeleteFunc(l.rows, func(k string, _ []byte) bool { return k >= string(key) && k < string(value) })
			}
		default:
			delete(l.rows, string(key))
		}
	}
}

// writeRecovered gives the tables rows. The row that lets go of the log comes after them, and is synced.
func (d *Disk) writeRecovered(rows map[string][]byte) error {
	b := d.db.NewBatch()
	defer b.Close()
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		err := b.Set([]byte(key), rows[key], nil)
		if len(rows[key]) == 0 {
			err = b.Delete([]byte(key), nil)
		}
		if err == nil && b.Len() >= fedBytes {
			err = d.db.Apply(b, pebble.NoSync)
			b.Reset()
		}
		if err != nil {
			return err
		}
	}
	return d.db.Apply(b, pebble.NoSync)
}
