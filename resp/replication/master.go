package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/internal/throttle"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/rdb"
)

// Master implements command.Replicas for one node. Its methods may be called from any goroutine.
type Master struct {
	h   *command.Handler
	dir string // for snapshots whose size has to be known
	log *slog.Logger

	life    context.Context
	stop    context.CancelFunc
	running sync.WaitGroup // the streams

	mu         sync.Mutex // guards the fields below; acquired before the locks of streams
	handshakes map[*frontend.Session]*handshake
	attached   map[*frontend.Session]*stream
	streams    map[string]*stream // by replication ID
	idleID     string             // the replication ID while there is no replica
	offset     int64              // the highest of all streams so far
	syncs      command.Syncs
}

// NewMaster returns a Master without replicas.
func NewMaster(h *command.Handler, dir string, log *slog.Logger) *Master {
	s := &Master{
		h: h, dir: dir, log: log, idleID: newID(), handshakes: map[*frontend.Session]*handshake{},
		attached: map[*frontend.Session]*stream{}, streams: map[string]*stream{},
	}
	s.life, s.stop = context.WithCancel(context.Background())
	return s
}

// Run ends all streams when the context ends.
func (s *Master) Run(ctx context.Context) {
	<-ctx.Done()
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.running.Wait()
}

// handshakeOf needs mu.
func (s *Master) handshakeOf(session *frontend.Session) *handshake {
	if s.handshakes[session] == nil {
		s.handshakes[session] = &handshake{dialect: rdb.Redis70}
	}
	return s.handshakes[session]
}

// Configure takes the options of REPLCONF.
func (s *Master) Configure(session *frontend.Session, pairs [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.handshakeOf(session)
	for i := 0; i+1 < len(pairs); i += 2 {
		h.set(string(pairs[i]), string(pairs[i+1]))
	}
}

// Sync answers PSYNC, which has a replication ID and the next offset that the replica wants, and SYNC.
func (s *Master) Sync(r *command.Request) {
	s.mu.Lock()
	h, attached := *s.handshakeOf(r.Session), s.attached[r.Session] != nil
	s.mu.Unlock()
	host, _, _ := net.SplitHostPort(r.Session.RemoteAddr)
	h.host = cmp.Or(h.host, host)
	if attached || (len(r.Args) == 3 && s.resume(r, &h)) {
		return
	}
	// The replica may be the only complete copy now, and may flush it once a snapshot begins.
	if _, err := s.h.Cluster.Scan(r.Ctx, keyspace.ScanRequest{Count: 1, Quorum: strict}); err != nil {
		refuseForNow(r, err)
		return
	}
	s.countSnapshot(len(r.Args) == 3 && string(r.Args[1]) != "?")
	snap := s.newSnapshot(&h)
	id, offset := newStreamID(s.h), s.State().Offset
	if !h.only {
		var err error
		if snap.stream, err = s.open(r.Session, snap, id, offset); err != nil {
			refuseForNow(r, err)
			return
		}
	}
	first := ""
	if len(r.Args) > 1 {
		first = fmt.Sprintf("+FULLRESYNC %s %d\r\n", id, offset)
	}
	s.log.Info("a replica takes a snapshot", "replica", r.Session.RemoteAddr)
	err := snap.send(r, first)
	if snap.stream != nil {
		r.Session.LimitAsReplica() // not sooner: a snapshot may have a value above the limit
	}
	switch st := snap.stream; {
	case err != nil:
		s.log.Warn("failed to send a snapshot to a replica", "replica", r.Session.RemoteAddr, "error", err)
		_ = throttle.Sleep(r.Ctx, time.Second) // a replica whose transfer breaks off reconnects at once
		r.Session.Close = true
	case st != nil && !h.diskless: // a diskless replica looks for the end mark until it has acknowledged
		st.linkMu.Lock()
		st.link.online = true
		st.linkMu.Unlock()
	}
}

// refuseForNow has a replica keep its data, and try again in a second.
func refuseForNow(r *command.Request, err error) {
	r.Fail("NOMASTERLINK replicas cannot be served now: " + strings.ReplaceAll(err.Error(), "\n", "; "))
}

func (s *Master) countSnapshot(backlogWanted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.syncs.Full++
	if backlogWanted {
		s.syncs.PartialErr++
	}
}

// open starts a stream with every change that a snapshot begun afterwards may miss.
func (s *Master) open(session *frontend.Session, snap *snapshot, id string, offset int64) (*stream, error) {
	now := s.h.Now()
	st := &stream{
		h: s.h, pollSoon: make(signal, 1), polled: make(signal, 1), mirror: newMirror(), flushed: now,
		out: output{
			dialect: snap.dialect, databases: snap.databases, mapping: snap.mapping, libraries: snap.libraries,
			selected: -1,
		},
		link: link{
			id: id, offset: offset, acked: offset, synced: -1,
			session: session, host: snap.host, port: snap.port, lastHeard: now,
		},
	}
	var err error
	if st.cursor, err = s.h.Cluster.Tail().Open(st.link.replica(now)); err != nil {
		return nil, err
	}
	ctx, end := context.WithCancelCause(s.life)
	st.end = end
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return nil, s.life.Err() // the nodes end the cursor's lease
	}
	s.streams[id], s.attached[session] = st, st
	s.running.Go(func() { s.ended(st, st.run(ctx)) })
	return st, nil
}

// ended disconnects the replica of a stream that has ended. It reconnects and takes a new snapshot.
func (s *Master) ended(st *stream, why error) {
	s.mu.Lock()
	st.linkMu.Lock()
	session := st.link.session
	delete(s.streams, st.link.id)
	st.linkMu.Unlock()
	s.mu.Unlock()
	if session != nil && s.life.Err() == nil {
		s.log.Info("a replica has to take a new snapshot", "replica", session.RemoteAddr, "reason", why)
		s.h.Clients.Kill(frontend.Filter{IDs: []uint64{session.ID}}, nil)
	}
	st.cursor.Close()
}

// resume continues the stream of a replica that reconnects, if the backlog has what it missed.
func (s *Master) resume(r *command.Request, h *handshake) bool {
	next, err := strconv.ParseInt(string(r.Args[2]), 10, 64)
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.streams[string(r.Args[1])]
	if st == nil || err != nil {
		return false
	}
	st.linkMu.Lock()
	defer st.linkMu.Unlock()
	l := &st.link
	missing, ok := l.since(next - 1)
	if taken := l.session != nil && (l.host != h.host || l.port != h.port); taken {
		return false // by the replica that this one was replicating from
	}
	if !ok || !l.online || st.out.dialect != h.dialect {
		st.end(errFarBehind)
		return false
	}
	if old := l.session; old != nil { // its end has not been noticed yet
		delete(s.attached, old)
		s.running.Go(func() { s.h.Clients.Kill(frontend.Filter{IDs: []uint64{old.ID}}, nil) })
	}
	s.attached[r.Session] = st
	s.syncs.PartialOK++
	l.session, l.host, l.port, l.acked, l.lastHeard = r.Session, h.host, h.port, next-1, s.h.Now()
	r.Reply.SimpleString("CONTINUE " + l.id)
	r.Reply.Raw(missing)
	s.h.Stats.ReplOutput.Add(int64(len(missing)))
	st.pollSoon.raise()
	return true
}

// withLink calls a function with the link that a connection is attached to, if any.
func (s *Master) withLink(session *frontend.Session, do func(*stream, *link)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.attached[session]; st != nil {
		st.linkMu.Lock()
		defer st.linkMu.Unlock()
		do(st, &st.link)
		st.link.lastHeard = s.h.Now()
		st.pollSoon.raise()
	}
}

// Acknowledge takes REPLCONF ACK. With the first a replica says that it has loaded its snapshot.
func (s *Master) Acknowledge(session *frontend.Session, offset, synced int64) {
	s.withLink(session, func(_ *stream, l *link) {
		session.LimitAsReplica() // after a partial resynchronization, whose backlog may be above the limit
		l.acked, l.synced, l.online, l.acknowledges = max(l.acked, offset), synced, true, true
		l.confirm()
	})
}

var errDisconnected = errors.New("the replica has disconnected before it had its snapshot")

// Closed handles the end of a connection.
func (s *Master) Closed(session *frontend.Session) {
	s.withLink(session, func(st *stream, l *link) {
		delete(s.attached, session)
		l.session = nil
		if !l.online {
			st.end(errDisconnected)
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.handshakes, session)
}
