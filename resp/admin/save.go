package admin

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/data"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/rdb"
)

// saveSpecs returns SAVE, BGSAVE and related commands. They write a snapshot of this node's data to an RDB file that a
// Redis can load. The node itself does not need the file for durability.

func saveSpecs() []command.Spec {
	row := func(s command.Spec) command.Spec {
		s.Flags |= command.NoAsyncLoading | command.Admin | command.NoScript
		s.Group, s.Since = "server", "1.0.0"
		return s
	}
	return []command.Spec{
		row(command.Spec{
			Name: "save", Arity: 1, Flags: command.NoMulti,
			Complexity: "O(N) where N is the total number of keys in all databases",
			Summary:    "Writes this node's data to an RDB file, without blocking other clients.",
			MayWait:    save, WaitsLong: true,
		}),
		row(command.Spec{
			Name: "bgsave", Usage: "[SCHEDULE|CANCEL]",
			Arity: -1, Complexity: "O(1)",
			Summary: "Writes this node's data to an RDB file in the background. LASTSAVE shows when it is done.",
			MayWait: bgSave,
		}),
		row(command.Spec{
			Name: "bgrewriteaof", Arity: 1, Complexity: "O(1)",
			Summary: "Compacts this node's files in the background, which frees the space of deleted data.",
			MayWait: bgRewrite,
		}),
		{
			Name: "lastsave", Arity: 1, Flags: command.Loading | command.Stale | command.Fast,
			Category: command.CatAdmin | command.CatDangerous, Tips: []string{"nondeterministic_output"},
			Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Returns when SAVE or BGSAVE has last written a file, or else when the node started.",
			Local:   lastSave,
		},
	}
}

const ErrNoDirectory = "ERR there is no directory to save to: dir is empty"

// SAVE
func save(r *command.Request) {
	ended := make(chan error, 1)
	if !beginSave(r, func(err error) { ended <- err }) {
		return
	}
	select {
	case err := <-ended:
		if err != nil {
			r.Fail("ERR " + err.Error())
			return
		}
		r.OK()
	case <-r.Ctx.Done():
		r.Fail("ERR " + context.Cause(r.Ctx).Error())
	}
}

// BGSAVE [SCHEDULE|CANCEL]
func bgSave(r *command.Request) {
	if len(r.Args) == 2 && r.Is(1, "cancel") {
		cancelSave(r)
		return
	}
	if len(r.Args) > 2 || (len(r.Args) == 2 && !r.Is(1, "schedule")) {
		r.Fail(command.ErrSyntax)
		return
	}
	if beginSave(r, func(error) {}) {
		r.Reply.SimpleString("Background saving started")
	}
}

func cancelSave(r *command.Request) {
	s := &r.Handler.Saves
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if !s.Running {
		r.Fail("ERR Background saving is currently not in progress or scheduled")
		return
	}
	s.Cancelled.Store(true)
	r.Reply.SimpleString("Background saving cancelled")
}

// BGREWRITEAOF
func bgRewrite(r *command.Request) {
	if compact := r.Handler.Compact; compact != nil {
		compact()
	}
	r.Reply.SimpleString("Background append only file rewriting started")
}

// writeRewrites writes the INFO fields of BGREWRITEAOF.
func writeRewrites(c engine.Compactions, w *infoWriter) {
	running, current, last, status := !c.Began.IsZero(), -1, -1, "ok"
	if running {
		current = int(time.Since(c.Began).Seconds())
	}
	if c.Took > 0 {
		last = int(c.Took.Seconds())
	}
	if c.Failed {
		status = "err"
	}
	w.field("aof_rewrite_in_progress", flag(running))
	w.field("aof_rewrite_scheduled", flag(c.Scheduled))
	w.field("aof_rewrites", c.Count)
	w.field("aof_last_rewrite_time_sec", last)
	w.field("aof_current_rewrite_time_sec", current)
	w.field("aof_last_bgrewrite_status", status)
}

// beginSave starts writing a file. On failure it writes the error reply.
func beginSave(r *command.Request, done func(error)) (ok bool) {
	h := r.Handler
	if h.Dumps == nil {
		r.Fail(ErrNoDirectory)
		return false
	}
	s := &h.Saves
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Running {
		r.Fail("ERR Background save already in progress")
		return false
	}
	s.Running, s.Began = true, h.Now()
	s.Cancelled.Store(false)
	libraries, changes := eval.LibraryCodes(r), h.Store().Changes
	h.Dumps.Go(func(stop context.Context) {
		err := h.Dumps.Write(func(w io.Writer) error { return dump(h, stop, w, libraries) })
		if err != nil && !errors.Is(err, errCancelled) {
			h.Logger.Error("failed to write the RDB file", "error", err)
		}
		endSave(s, h.Now(), changes, err)
		done(err)
	})
	return true
}

func endSave(s *command.Saves, now time.Time, changes uint64, err error) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.Running = false
	if errors.Is(err, errCancelled) {
		return
	}
	s.Failed, s.Took = err != nil, now.Sub(s.Began)
	if err == nil {
		s.Last, s.Changes = now, changes
		s.Written++
	}
}

var (
	errStopping  = errors.New("the node stops")
	errCancelled = errors.New("the save was cancelled")
	errBehind    = errors.New("this node has yet to apply serial writes that may be acknowledged: try again")
)

// saveWriter fails when a file should not be continued, which may be within a large key.
type saveWriter struct {
	h    *command.Handler
	stop context.Context
	to   io.Writer
}

func (w saveWriter) Write(b []byte) (int, error) {
	switch {
	case w.stop.Err() != nil:
		return 0, errStopping
	case w.h.Saves.Cancelled.Load():
		return 0, errCancelled
	case w.h.DiskFull():
		return 0, w.h.DiskFullCause()
	}
	return w.to.Write(b)
}

// dump writes a snapshot of the store as an RDB file.
func dump(h *command.Handler, stop context.Context, w io.Writer, libraries []string) error {
	if !h.Cluster.CatchUp() {
		return errBehind
	}
	began, databases := h.Now(), h.Cluster.Databases()
	now := began.UnixMilli()
	f := rdb.NewFile(saveWriter{h, stop, w}, began)
	f.Libraries(libraries)
	err := h.Dumps.Each(func(key object.Key, o *object.Object) error {
		switch {
		case stop.Err() != nil:
			return errStopping
		case o.Tombstone() || o.Expired(now) || int(databases.Shown(key.DB)) >= h.Settings().Databases:
			// invisible to clients, and no Redis would load it
			return nil
		}
		o = kind.WithoutExpiredFields(o, now)
		if o.Tombstone() {
			return nil
		}
		return f.Add(int(databases.Shown(key.DB)), key.Name, o.Deadline(), data.Dumped(o))
	})
	if err != nil {
		return err
	}
	return f.End()
}

func lastSave(r *command.Request) { r.Reply.Int(savedAt(r.Handler)) }

// savedAt is when a file was last written, in Unix seconds. Before the first time it is when the node started, as in
// Redis.
func savedAt(h *command.Handler) int64 {
	h.Saves.Mu.Lock()
	defer h.Saves.Mu.Unlock()
	if !h.Saves.Last.IsZero() {
		return h.Saves.Last.Unix()
	}
	return h.Process.Started.Unix()
}

// writeSaves writes the rdb_ fields of INFO.
func writeSaves(s *command.Saves, w *infoWriter) {
	last := savedAt(w.h)
	s.Mu.Lock()
	defer s.Mu.Unlock()
	status, took, current := "ok", int64(-1), int64(-1)
	if s.Failed {
		status = "err"
	}
	if s.Failed || s.Written > 0 {
		took = int64(s.Took / time.Second)
	}
	if s.Running {
		current = int64(w.h.Now().Sub(s.Began) / time.Second)
	}
	w.field("rdb_changes_since_last_save", w.h.Store().Changes-s.Changes)
	w.field("rdb_bgsave_in_progress", flag(s.Running))
	w.field("rdb_saves", s.Written)
	w.field("rdb_last_save_time", last)
	w.field("rdb_last_bgsave_status", status)
	w.field("rdb_last_bgsave_time_sec", took)
	w.field("rdb_current_bgsave_time_sec", current)
}
