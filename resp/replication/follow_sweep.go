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
	"github.com/kindredkv/kindred/resp/pipeline"
)

// Keys that a snapshot does not have are removed after it is loaded, so that clients can read the others meanwhile.

// sweep knows the keys of a snapshot by their hashes.
type sweep struct {
	h     *pipeline.Handler
	conn  Conn
	slots slotRanges
	db    *int // nil: all databases
	seen  []uint64
	// allowed is asked before keys are removed; nil allows it.
	allowed func() error
	removed int
}

func hashOfKey(db int, key []byte) uint64 { return xxh3.HashSeed(key, uint64(db)) }

// note notes a key of the snapshot.
func (w *sweep) note(db int, key []byte) { w.seen = append(w.seen, hashOfKey(db, key)) }

const sweepBatch = 1000

// sweep removes the other keys of the master's slots, including expired keys, which the stream's commands would see.
func (w *sweep) sweep(ctx context.Context) error {
	slices.Sort(w.seen)
	h := w.h
	for db := range h.Settings().Databases {
		if w.db != nil && *w.db != db {
			continue
		}
		request := keyspace.ScanRequest{DB: h.Cluster.Databases().Stored(uint8(db)), Count: sweepBatch, Expired: true}
		request.Quorum = h.Cluster.OverlappingQuorum()
		for more := true; more; more = request.Cursor != 0 {
			found, err := h.Cluster.Scan(ctx, request)
			if err != nil {
				return err
			}
			if err := w.remove(db, found.Keys); err != nil {
				return err
			}
			request.Cursor = found.Next
		}
	}
	return nil
}

// remove removes those of some keys that the master does not have.
func (w *sweep) remove(db int, names []string) error {
	var gone []Command
	for _, name := range names {
		key := []byte(name)
		_, kept := slices.BinarySearch(w.seen, hashOfKey(db, key))
		if !kept && w.slots.hasKey(key) && !w.h.Cluster.Regions().LivesElsewhere(key) {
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
	errs, err := w.conn.Run(gone)
	w.removed += len(gone)
	if i := slices.IndexFunc(errs, func(errText string) bool { return errText != "" }); i >= 0 {
		return errors.New(errs[i])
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

// clearCheckpoints removes all checkpoints.
func (s *Follower) clearCheckpoints(ctx context.Context) error {
	conn := NewLocalConn(s.o.Handler, "follow")
	return s.o.Handler.NewInner("follow").Scan(ctx, command.CheckpointDatabase, func(names [][]byte) error {
		var gone []Command
		for _, name := range names {
			gone = append(gone, Command{Database: command.CheckpointDatabase, Args: [][]byte{[]byte("DEL"), name}})
		}
		_, err := conn.Run(gone)
		return err
	})
}

// checkpointsOf loads the checkpoints of a stream.
func (s *Follower) checkpointsOf(ctx context.Context, source string) (map[Checkpoint]int64, error) {
	found := map[Checkpoint]int64{}
	conn := NewLocalConn(s.o.Handler, "follow")
	err := s.o.Handler.NewInner("follow").Scan(ctx, command.CheckpointDatabase, func(names [][]byte) error {
		for _, name := range names {
			text, err := conn.ReadMark(string(name))
			if err != nil {
				return err
			}
			_, digits, _ := bytes.Cut(name, []byte("}"))
			db, err := strconv.Atoi(string(digits))
			if end := ParseCheckpoint(source, text); err == nil && end > 0 {
				found[Checkpoint{Slot: object.SlotOf(name), Database: db}] = end
			}
		}
		return nil
	})
	return found, err
}
