package command

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Handler is the state that the commands of a node share. It runs keyed commands at their coordinator; package pipeline
// serves connections with it. Its methods may be called from any goroutine.
type Handler struct {
	Options
	table    *Table // commands by canonical name, as nodes use them
	public   *Table // commands after renames, as clients see them
	enabled  *Table // those of public by canonical name, for forwarded requests
	renames  []byte // a hash of Renames, or nil if there are none
	Stats    stats
	slowlog  slowlog
	Waiting  waiting
	Accounts accounts
	Hot      keyspace.HotKeys // hot keys among those that this node coordinates
	Saves    Saves
	// ScriptCache is set by package eval before the first command.
	ScriptCache ScriptCache
	// Tracker is set by package connection before the first command.
	Tracker Tracker

	changing atomic.Pointer[frontend.Session] // the session that is changing users
	loading  atomic.Bool                      // see Load
	wrote    atomic.Bool                      // see Wrote

	tooFewReplicas atomic.Bool // see ReplicaGuard
	diversion      atomic.Pointer[Diversion]

	calls sync.Pool // of *Call
	dry   *Handler  // see DryRun
}

var _ cluster.Runner = (*Handler)(nil)

// New returns a handler. Since the cluster and the handler refer to each other, Cluster and Clients may be set later,
// before the first command.
func New(o Options) *Handler {
	h := &Handler{Options: o, table: o.Table, dry: newDryHandler(o.Table)}
	h.public, h.renames = h.table.public(o.Renames), digestOf(o.Renames)
	h.enabled = h.table.enabledIn(h.public)
	h.Accounts.init(h.table)
	h.Share(metadata.Standalone())
	h.Accounts.known.Store(true)
	if h.LongestReply == 0 {
		h.LongestReply = defaultMaxReply
	}
	if h.MemoryFull == nil {
		h.MemoryFull = func() bool { return false }
	}
	if h.DiskFull == nil {
		h.DiskFull = func() bool { return false }
	}
	if h.DiskFullCause == nil {
		h.DiskFullCause = func() error { return engine.ErrDiskFull }
	}
	if h.Evicting == nil {
		h.Evicting = func() bool { return false }
	}
	if h.Usage == nil {
		h.Usage = &keyspace.UsageTracker{}
	}
	h.Stats.init(len(h.table.All), h.Now())
	h.calls.New = func() any { return new(Call) }
	return h
}

// Table returns the command table with canonical names.
func (h *Handler) Table() *Table { return h.table }

// PublicTable returns the table as clients see it, after renames.
func (h *Handler) PublicTable() *Table { return h.public }

// Opened initializes a session as the default user, which may still need a password.
func (h *Handler) Opened(s *frontend.Session) {
	s.User, s.Account = acl.Default, h.Accounts.base
	s.Authenticated = h.Open()
}

// Tracker records the reads of clients with CLIENT TRACKING on. *connection.Sessions implements it.
type Tracker interface {
	// ReadsWithin records the keys of a command that runs as part of another, or is retried after blocking.
	ReadsWithin(s *frontend.Session, spec *Spec, args [][]byte)
	// RunsElsewhere is called for forwarded commands, whose scripts cannot record their reads.
	RunsElsewhere(s *frontend.Session, commands [][][]byte)
	// ReadAfterWait is called after a read that ended a wait.
	ReadAfterWait(s *frontend.Session, spec *Spec, args [][]byte)
	// Untracked reports whether the client's current and next commands need no such records.
	Untracked(s *frontend.Session) bool
	// AuthorOf returns the id attached to the client's writes, or 0 if none is needed.
	AuthorOf(s *frontend.Session) uint64
}

// Author is Tracker.AuthorOf, and 0 for a client without tracking.
func (h *Handler) Author(s *frontend.Session) uint64 {
	if s.Tracker == nil {
		return 0
	}
	return h.Tracker.AuthorOf(s)
}

// defaultMaxReply limits replies that are built in memory, such as those of MGET and HMGET: a command may name one
// large value a million times.
const defaultMaxReply = 512 << 20

// Run runs a keyed command at its coordinator. It implements cluster.Runner.
func (h *Handler) Run(access *engine.Access, c *cluster.Command) {
	if lookups := h.RunAdmitted(access, c, &Admission{}, h.LongestReply); !access.Stopped() {
		h.Stats.AddLookups(lookups)
	}
}

// ErrNotAtCoordinator begins the reply of a coordinator that lacks a command: see Spec.Fallback.
const ErrNotAtCoordinator = "ERR the coordinator does not know the command"

// RunAdmitted is Run for a command that shares its maxmemory admission with others, as in a transaction.
// The caller counts the lookups, if it keeps the run.
func (h *Handler) RunAdmitted(
	access *engine.Access, c *cluster.Command, admitted *Admission, longestReply int,
) (lookups Lookups) {
	spec := h.table.Find(c.Args)
	if spec == nil || spec.Run == nil || !spec.ArityOK(len(c.Args)) {
		// A node of another version sent a command that this one does not know.
		w := resp.Writer{Buf: c.Reply, Proto: c.Proto}
		w.Error(ErrNotAtCoordinator + " '" + Quoted(c.Args[0]) + "'")
		c.Reply = w.Buf
		return
	}
	if !admitted.Admit(h, spec) {
		w := resp.Writer{Buf: c.Reply, Proto: c.Proto}
		w.Error(ErrOutOfMemory)
		c.Reply = w.Buf
		return
	}
	if spec.Flags&DenyOOM != 0 && !admitted.Committed && (h.DiskFull() || access.ReplicasFull()) {
		access.Refuse(engine.ErrDiskFull) // another node may have space
		return
	}
	if c.Mode&cluster.Replay != 0 {
		access.Replay()
	}
	call := h.calls.Get().(*Call)
	call.Access, call.Args, call.DB, call.Reply.Buf, call.Reply.Proto = access, c.Args, c.DB, c.Reply, c.Proto
	call.Settings, call.spec, call.Handler, call.Command, call.longestReply = h.Settings(), spec, h, c, longestReply
	call.run()
	c.Reply, lookups = call.Reply.Buf, call.lookups
	*call = Call{}
	h.calls.Put(call)
	if c.FollowerRead || spec.RunsOthers {
		return // the coordinator counts the access (see Read), or the inner commands do
	}
	for key := range c.Keys {
		h.noteUse(access, key, spec, c.Mode&cluster.NoTouch == 0)
	}
	return lookups
}

// noteUse records a command's use of a key for HOTKEYS and, with touch, for eviction.
func (h *Handler) noteUse(access *engine.Access, key object.Key, spec *Spec, touch bool) {
	touch = touch && h.Usage.Table() != nil
	use := keyUse{write: spec.Flags&WriteFlag != 0, touch: touch, absent: touch && access.WasAbsent(key)}
	h.countUse(key, use, access.Now())
}

// keyUse is how a command has used a key. Eviction counts it only with touch, and may ignore a key that had no record.
type keyUse struct{ write, touch, absent bool }

func (h *Handler) countUse(key object.Key, use keyUse, now int64) {
	if h.Hot.Sampled() {
		h.Hot.Note(key, use.write, now)
	}
	if table := h.Usage.Table(); table != nil && use.touch && table.Counts(use.absent) {
		table.Touch(key, now)
	}
}

// Read records an access to a key that this node coordinates, for a follower read served by another node.
func (h *Handler) Read(key object.Key, absent bool) {
	if h.Hot.Sampled() {
		h.Hot.Note(key, false, h.Now().UnixMilli())
	}
	if table := h.Usage.Table(); table != nil && table.Counts(absent) {
		table.Touch(key, h.Now().UnixMilli())
	}
}
