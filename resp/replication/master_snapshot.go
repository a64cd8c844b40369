package replication

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/rdb"
)

// snapshot is an RDB file of the whole cluster that is being sent to a replica. Each key has its value as of the time
// it is read; the stream that follows has the writes since the snapshot began.
type snapshot struct {
	*handshake
	h         *command.Handler
	dir       string
	databases int
	mapping   *metadata.Databases
	libraries map[string][]byte
	stream    *stream // nil if none follows
	reader    reader
}

func (s *Master) newSnapshot(of *handshake) *snapshot {
	h := s.h
	return &snapshot{
		handshake: of, h: h, dir: s.dir,
		databases: h.Settings().Databases, mapping: h.Cluster.Databases(), libraries: eval.Of(h).Libraries(),
	}
}

// toClient writes to the connection of a request.
type toClient struct{ r *command.Request }

var errClientGone = errors.New("the connection is closed")

func (w toClient) Write(b []byte) (int, error) {
	if !w.r.Send(append([]byte(nil), b...)) {
		return 0, errClientGone
	}
	w.r.Handler.Stats.ReplOutput.Add(int64(len(b)))
	return len(b), nil
}

const sendBytes = 256 << 10

// send sends the snapshot after its first line, in the form that the replica understands.
func (s *snapshot) send(r *command.Request, first string) error {
	out := bufio.NewWriterSize(toClient{r}, sendBytes)
	if s.diskless {
		mark := newID() // 40 unpredictable characters
		_, err := out.WriteString(first + "$EOF:" + mark + "\r\n")
		if err == nil {
			err = s.write(r.Ctx, out)
		}
		if err == nil {
			_, err = out.WriteString(mark)
		}
		return errors.Join(err, out.Flush())
	}
	file, err := os.CreateTemp(s.dir, "snapshot-*")
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // unlinked and discarded
	if err := os.Remove(file.Name()); err != nil {
		return err
	}
	if err := s.write(r.Ctx, file); err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err == nil {
		_, err = fmt.Fprintf(out, "%s$%d\r\n", first, size)
	}
	if err == nil {
		_, err = io.Copy(out, file)
	}
	return errors.Join(err, out.Flush())
}

func (s *snapshot) write(ctx context.Context, w io.Writer) error {
	f := s.dialect.NewSnapshot(w, s.h.Now())
	if !s.filtered || strings.Contains(s.filter, "functions") {
		for _, name := range slices.Sorted(maps.Keys(s.libraries)) {
			f.Libraries([]string{string(s.libraries[name])})
		}
	}
	for db := 0; db < s.databases && !s.filtered; db++ {
		if err := s.writeDatabase(ctx, f, db); err != nil {
			return err
		}
	}
	return f.End()
}

func (s *snapshot) writeDatabase(ctx context.Context, f *rdb.File, db int) error {
	scan := keyspace.ScanRequest{DB: s.mapping.Stored(uint8(db)), Count: readBatch, Quorum: strict}
	for seen := (scanDedup{}); ; {
		found, err := s.h.Cluster.Scan(ctx, scan)
		if err != nil {
			return err
		}
		if err := s.writeKeys(f, db, seen.of(scan.DB, found.Keys)); err != nil {
			return err
		}
		scan.Cursor = found.Next
		if scan.Cursor == 0 || ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

func (s *snapshot) writeKeys(f *rdb.File, db int, keys []object.Key) error {
	for len(keys) > 0 {
		n := min(len(keys), s.reader.limit())
		if err := s.writeValues(f, db, s.reader.read(s.h.Cluster, keys[:n])); err != nil {
			return err
		}
		keys = keys[n:]
	}
	return nil
}

func (s *snapshot) writeValues(f *rdb.File, db int, values []value) error {
	defer drop(values)
	for i := range values {
		if err := s.writeKey(f, db, &values[i]); err != nil {
			return fmt.Errorf("key %.100q: %w", values[i].Key.Name, err)
		}
	}
	return nil
}

func (s *snapshot) writeKey(f *rdb.File, db int, v *value) error {
	if v.err != nil || v.payload.Size == 0 {
		return v.err
	}
	st := s.stream // a file that is only saved keeps all that the values have
	if st != nil && !s.dialect.Reads(v.payload.First[0]) {
		payload, err := v.payload.Whole()
		if err == nil {
			payload, err = s.dialect.Convert(payload)
		}
		if err != nil {
			return err
		}
		v.payload = rdb.Pieces{Size: len(payload), First: payload}
	}
	if st != nil && v.Large {
		st.mirrorMu.Lock()
		st.mirror.held.set(&v.Change)
		st.mirrorMu.Unlock()
	}
	return f.AddPayload(db, v.Key.Name, v.deadline, v.payload)
}

// scanDedup drops the duplicates of a scan, because Redis rejects a file with a key twice. A scan goes slot by slot, so
// only the names of the last slot are kept.
type scanDedup map[object.Slot]map[string]bool

func (o scanDedup) of(db uint8, names []string) (keys []object.Key) {
	last := object.Slot(0)
	for _, name := range names {
		slot := object.SlotOf(name)
		last = max(last, slot)
		if o[slot] == nil {
			o[slot] = map[string]bool{}
		}
		if !o[slot][name] {
			o[slot][name] = true
			keys = append(keys, object.Key{DB: db, Name: name})
		}
	}
	maps.DeleteFunc(o, func(slot object.Slot, _ map[string]bool) bool { return slot < last })
	return keys
}
