package replication

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// A snapshot is all that the master has. What the cluster has beside that is removed once the snapshot is there, so that clients find the rest meanwhile.

// sweep knows the keys of a snapshot by their hashes.
type sweep struct {
	s     *Follower
	slots slotRanges
	seen  []uint64
	// allowed is asked before keys are removed; nil allows it.
	allowed func() error
}

func hashOfKey(db int, key []byte) uint64 { return xxh3.HashSeed(key, uint64(db)) }

// note notes a key of the snapshot.
func (w *sweep) note(db int, key []byte) { w.seen = append(w.seen, hashOfKey(db, key)) }

const sweepBatch = 1000

// sweep removes the other keys of the master's slots. That includes expired keys, on which the stream would build.
func (w *sweep) sweep(ctx context.Context) error {
	slices.Sort(w.seen)
	h := w.s.o.Handler
	conn := NewInner(h, "follow")
	for db := range h.Settings().Databases {
		request := keyspace.ScanRequest{DB: h.Cluster.Databases().Stored(uint8(db)), Count: sweepBatch, Expired: true}
		for more := true; more; more = request.Cursor != 0 {
			found, err := h.Cluster.Scan(ctx, request)
			if err != nil {
				return err
			}
			if err := w.remove(conn, db, found.Keys); err != nil {
				return err
			}
			request.Cursor = found.Next
		}
	}
	return nil
}

// remove removes those of some keys that the master does not have.
func (w *sweep) remove(conn *Inner, db int, names []string) error {
	var gone []Command
	for _, name := range names {
		key := []byte(name)
		if _, kept := slices.BinarySearch(w.seen, hashOfKey(db, key)); !kept && w.slots.hasKey(key) {
			gone = append(gone, Command{Database: db, Args: [][]byte{[]byte("DEL"), key}})
		}
	}
	if len(gone) == 0 {
		return nil
	}
	if w.allowed != nil {
		if err := w.allowed(); err != nil {
			return err
		}
	}
	faults, err := conn.Run(gone)
	if i := slices.IndexFunc(faults, func(fault string) bool { return fault != "" }); i >= 0 {
		return errors.New(faults[i])
	}
	return err
}

// keys counts those that clients see.
func (s *Follower) keys() (total int64, err error) {
	client := s.o.Handler.NewInner("follow")
	for db := range s.o.Handler.Settings().Databases {
		n, err := client.Keys(db)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}

// clearMarks removes all marks.
func (s *Follower) clearMarks(ctx context.Context) error {
	conn := NewInner(s.o.Handler, "follow")
	return s.o.Handler.NewInner("follow").Scan(ctx, command.MarksDatabase, func(names [][]byte) error {
		var gone []Command
		for _, name := range names {
			gone = append(gone, Command{Database: command.MarksDatabase, Args: [][]byte{[]byte("DEL"), name}})
		}
		_, err := conn.Run(gone)
		return err
	})
}

// marksOf are the marks of a stream.
func (s *Follower) marksOf(ctx context.Context, source string) (map[Mark]int64, error) {
	found := map[Mark]int64{}
	conn := NewInner(s.o.Handler, "follow")
	err := s.o.Handler.NewInner("follow").Scan(ctx, command.MarksDatabase, func(names [][]byte) error {
		for _, name := range names {
			text, err := conn.ReadMark(string(name))
			if err != nil {
				return err
			}
			_, digits, _ := bytes.Cut(name, []byte("}"))
			db, err := strconv.Atoi(string(digits))
			if end := ReadMark(source, text); err == nil && end > 0 {
				found[Mark{Slot: object.SlotOf(name), Database: db}] = end
			}
		}
		return nil
	})
	return found, err
}
