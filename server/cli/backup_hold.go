package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/cluster/backup"
)

// holder is a node that holds a snapshot for a backup.
type holder struct {
	member
	address  string
	snapshot int64
	held     []backup.Held
	lost     bool
}

// holdReply is the reply to BACKUP HOLD.
type holdReply struct {
	Snapshot  int64  `redis:"moment"`
	Quiet     bool   `redis:"quiet"`
	Time      int64  `redis:"time"`
	Databases []byte `redis:"databases"`
	Behind    bool   `redis:"behind"`
}

// clusterSnapshot is the set of node snapshots that make up one backup.
type clusterSnapshot struct {
	holders     []*holder
	unreachable []member
	time        time.Time
	paused      time.Duration
	databases   []byte // the client-visible number of each stored database, on the first holder
}

const (
	// holdTries is the number of attempts to pause the nodes until writes drain.
	holdTries = 3
	// slowTimeout is the timeout for commands that read a lot of data.
	slowTimeout = time.Minute
)

var (
	errNotDrained = errors.New("writes did not drain while clients were paused: allow more time with --pause")
	errBehind     = errors.New("a node has yet to apply serial writes that may be acknowledged: try again")
	errDiskHangs  = errors.New("the disk hangs")
)

// hold takes a consistent snapshot on all nodes while clients are paused. If the snapshot contains a write, it contains
// every write that was acknowledged before that one was sent.
func (c *BackupCommand) hold(members []member, w int) (*clusterSnapshot, error) {
	var away []member
	for try := 1; ; try++ {
		h, stuck, err := c.holdOnce(members, c.Pause)
		if err == nil {
			h.unreachable = append(h.unreachable, away...)
		}
		if !errors.Is(err, errNotDrained) || try == holdTries {
			return h, err
		}
		if len(away)+len(stuck) < w || c.Incomplete {
			away = append(away, stuck...)
			members = slices.DeleteFunc(members, func(m member) bool { return slices.Contains(stuck, m) })
		}
	}
}

// holdOnce makes one attempt. With errNotDrained it returns the nodes that another can do without: those that failed,
// and busy ones that are cut off. Any other busy node has to be paused, since it writes to its peers.
func (s *Server) holdOnce(members []member, pause time.Duration) (_ *clusterSnapshot, stuck []member, _ error) {
	out := &clusterSnapshot{}
	conns, errs, wasPaused := s.connectAll(members)
	defer closeEach(conns)
	// Pauses merge, so somebody else's must be neither widened nor ended. This one is then left to expire.
	mode, ownsPause := "ALL", pause > 0
	if wasPaused {
		mode, ownsPause = "WRITE", false
	}
	// onEach runs do on all nodes that have not failed. An error reply aborts the backup.
	onEach := func(do func(i int) error) (refused error) {
		for i, err := range s.eachMember(members, func(i int) error {
			if errs[i] != nil {
				return errs[i]
			}
			return do(i)
		}) {
			if errs[i] == nil && err != nil && !isNoConnection(err) {
				refused = errors.Join(refused, err)
			}
			errs[i] = err
		}
		return refused
	}
	replies := make([]holdReply, len(members))
	begun := time.Now()
	err, busy := error(nil), make([]bool, len(members))
	if pause > 0 {
		err = onEach(func(i int) (err error) {
			busy[i], err = conns[i].pauseAndDrain(pause, mode)
			return err
		})
	}
	if err == nil {
		err = onEach(func(i int) error {
			return conns[i].scan(&replies[i], "BACKUP", "HOLD", (pause / 2).Milliseconds())
		})
	}
	notDrained := pause > 0 && time.Since(begun) > pause
	if ownsPause {
		err = errors.Join(err, onEach(func(i int) error {
			_, err := conns[i].do("CLIENT", "UNPAUSE") // if this is lost, the pause expires
			return err
		}))
		out.paused = time.Since(begun)
	}
	for i, m := range members {
		writing := errs[i] == nil && pause > 0 && (busy[i] || !replies[i].Quiet)
		notDrained = notDrained || writing
		if errs[i] != nil || (writing && !m.Alive) {
			stuck = append(stuck, m)
		}
	}
	if notDrained && err == nil {
		err = errNotDrained
	}
	if err == nil && slices.ContainsFunc(replies, func(r holdReply) bool { return r.Behind }) {
		err = errBehind // only without a pause, which ignores Quiet
	}
	lists := make([][]backup.Held, len(members))
	if err == nil {
		err = onEach(func(i int) error {
			text, err := redis.Bytes(conns[i].doSlow("BACKUP", "HELD", replies[i].Snapshot))
			if err == nil {
				lists[i], err = backup.DecodeHeld(text)
			}
			return err
		})
	}
	if err != nil {
		return nil, stuck, errors.Join(err, s.dropAll(conns, replies))
	}
	for i := range members {
		out.add(members[i], s.addressOf(&members[i]), &replies[i], lists[i], errs[i])
	}
	return out, nil, nil
}

// connectAll also reports whether writes are paused on any node. That finds a hung node before any client is paused:
// its kernel still accepts connections. A node whose disk hangs counts as failed too.
func (s *Server) connectAll(members []member) (conns []*client, errs []error, anyPaused bool) {
	conns, paused := make([]*client, len(members)), make([]bool, len(members))
	errs = s.eachMember(members, func(i int) error {
		c, err := s.connectTo(s.addressOf(&members[i]))
		if err != nil {
			return err
		}
		info, err := c.info("clients", "kindred")
		if diskHangs(info) {
			err = errDiskHangs
		} else if id := info["node_id"]; id != "" && id != members[i].ID { // it would count twice
			err = fmt.Errorf("node %s has taken its address", short(id))
		}
		if err != nil && isNoConnection(err) { // a refusal is an answer
			c.close()
			return err
		}
		conns[i], paused[i] = c, info["paused_actions"] == "write"
		return nil
	})
	return conns, errs, slices.Contains(paused, true)
}

func closeEach(conns []*client) {
	for _, c := range conns {
		if c != nil {
			c.close()
		}
	}
}

// pauseAndDrain pauses a node's clients, and reports whether it still has writes in flight after half of the pause. No
// node may take its snapshot earlier, because a transaction also changes the stores of others.
func (c *client) pauseAndDrain(pause time.Duration, mode string) (busy bool, err error) {
	// An older node lacks DRAIN, and would not say so until the pause is over. An ACL may also refuse it.
	_, refused := c.do("BACKUP", "DRAIN", 0)
	if refused != nil && isNoConnection(refused) {
		return false, refused
	}
	if _, err := c.do("CLIENT", "PAUSE", pause.Milliseconds(), mode); err != nil || refused != nil {
		return false, err // HOLD waits as well
	}
	quiet, err := redis.Bool(c.do("BACKUP", "DRAIN", (pause / 2).Milliseconds()))
	return !quiet, err
}

// add records a node's snapshot, or that the node is unreachable.
func (h *clusterSnapshot) add(m member, address string, r *holdReply, list []backup.Held, err error) {
	if err != nil {
		h.unreachable = append(h.unreachable, m)
		return
	}
	h.holders = append(h.holders, &holder{member: m, address: address, snapshot: r.Snapshot, held: list})
	if len(h.holders) == 1 {
		h.databases = r.Databases
	}
	if at := time.UnixMilli(r.Time); at.After(h.time) {
		h.time = at
	}
}

// dropAll releases the snapshots taken so far.
func (s *Server) dropAll(conns []*client, replies []holdReply) (err error) {
	for i := range replies {
		if replies[i].Snapshot != 0 {
			if _, e := conns[i].do("BACKUP", "DROP", replies[i].Snapshot); e != nil && !isNoConnection(e) {
				err = errors.Join(err, e)
			}
		}
	}
	return err
}

// isNoConnection reports whether err is a connection error rather than an error reply.
func isNoConnection(err error) bool {
	return !errors.As(err, new(redis.Error)) && !strings.Contains(err.Error(), "not understood")
}

// addressOf returns a member's address. For the contact node it is the address that the user gave.
func (s *Server) addressOf(m *member) string {
	if m.Self {
		return s.Server
	}
	return m.address()
}

// eachMember runs do for all members in parallel.
func (s *Server) eachMember(members []member, do func(i int) error) []error {
	errs := make([]error, len(members))
	var all sync.WaitGroup
	for i := range members {
		all.Go(func() { errs[i] = do(i) })
	}
	all.Wait()
	return errs
}

// doSlow runs a command with slowTimeout.
func (c *client) doSlow(command string, args ...any) (any, error) {
	reply, err := redis.DoWithTimeout(c.conn, slowTimeout, command, args...)
	if err != nil {
		return nil, explain(c.address, err)
	}
	return reply, nil
}

// snapshotConn reads from a node's snapshot. Its commands can be repeated.
type snapshotConn struct {
	*Server
	address string
	conn    *client
}

// do runs a command. It reconnects once if an earlier connection was closed, as a node does with idle ones.
func (c *snapshotConn) do(command string, args ...any) (reply any, err error) {
	if c.conn != nil {
		if reply, err = c.conn.doSlow(command, args...); err == nil || !isNoConnection(err) || errors.Is(err, errLate) {
			return reply, err
		}
		c.close()
	}
	if c.conn, err = c.connectTo(c.address); err != nil {
		return nil, err
	}
	return c.conn.doSlow(command, args...)
}

func (c *snapshotConn) close() {
	if c.conn != nil {
		c.conn.close()
	}
}

// keepHeld renews the snapshots' leases until stop is closed.
func (s *Server) keepHeld(h *clusterSnapshot, stop <-chan struct{}) {
	ticker := time.NewTicker(10 * time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		for _, node := range h.holders {
			if c, err := s.connectTo(node.address); err == nil { // a lost connection is noticed by its reader
				_, _ = c.do("BACKUP", "KEEP", node.snapshot)
				c.close()
			}
		}
	}
}

// release releases all snapshots.
func (s *Server) release(h *clusterSnapshot) {
	for _, node := range h.holders {
		if c, err := s.connectTo(node.address); err == nil { // otherwise the lease expires after a minute
			_, _ = c.do("BACKUP", "DROP", node.snapshot)
			c.close()
		}
	}
}

// tooFew returns the error for a backup that would miss acknowledged writes.
func tooFew(away []string, w int) error {
	return fmt.Errorf("%s cannot be read (%s), and W is %d: writes that only they have would be missing. Start them "+
		"or remove them, or use --incomplete to back up anyway",
		plural(len(away), "node"), strings.Join(away, ", "), w)
}
