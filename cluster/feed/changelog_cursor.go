package feed

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/changelog"
)

var (
	// ErrLost means that a cursor may have missed changes, and cannot be used any more.
	ErrLost = errors.New("changes may have been missed")
	// ErrOldNode means that a node runs a release without a change log.
	ErrOldNode = errors.New("a node of the cluster has not been upgraded yet")
)

// Cursor is a position in the change log of every node. One goroutine at a time may use it.
type Cursor struct {
	s         *ChangeLog
	id        uint64
	nodes     []ring.NodeID
	positions []uint64
}

// Open returns a cursor that will read all that is committed from now on. It must be closed.
func (s *ChangeLog) Open(replica *Replica) (*Cursor, error) {
	c := &Cursor{s: s, id: rand.Uint64(), nodes: s.o.Nodes()}
	c.positions = make([]uint64, len(c.nodes))
	err := c.each(func(i int) error {
		a, err := c.poll(i, logRequest{Open: true, Replica: replica})
		if err == nil {
			c.positions[i] = a.next - uint64(len(a.records))
		}
		return err
	})
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Close notifies the nodes that they need not keep their logs for the cursor.
func (c *Cursor) Close() {
	_ = c.each(func(i int) error { // on a node that misses this, the cursor's lease expires
		_, err := c.poll(i, logRequest{Close: true})
		return err
	})
}

// LogBatch is what one node returned in a round.
type LogBatch struct {
	Node    ring.NodeID
	Records []changelog.Record
	Barrier uint64 // its latest; 0 if it did not respond
}

// Poll makes one round. If the error is nil, the cursor has returned every record that was in a log when Poll was
// called. After an error other than ErrLost it may be called again. The batches are valid either way.
func (c *Cursor) Poll(replica *Replica, confirmed map[ring.NodeID]Confirmed) ([]LogBatch, error) {
	if !slices.Equal(c.nodes, c.s.o.Nodes()) {
		return nil, ErrLost
	}
	all := make([]LogBatch, len(c.nodes))
	err := c.each(func(i int) error {
		batch := &all[i]
		batch.Node = c.nodes[i]
		for first, end := true, uint64(0); first || c.positions[i] < end; first = false {
			a, err := c.poll(i, logRequest{
				Position: c.positions[i], Continues: !first, Replica: replica, Confirmed: confirmed[batch.Node],
			})
			if err != nil {
				return err
			}
			if first {
				end = a.end
			}
			batch.Records, batch.Barrier, c.positions[i] = append(batch.Records, a.records...), a.barrier, a.next
		}
		return nil
	})
	return all, err
}

// each calls a function for the index of every node, concurrently.
func (c *Cursor) each(do func(i int) error) error {
	if len(c.nodes) == 1 {
		return do(0)
	}
	errs := make([]error, len(c.nodes))
	var running sync.WaitGroup
	for i := range c.nodes {
		running.Go(func() { errs[i] = do(i) })
	}
	running.Wait()
	return errors.Join(errs...)
}

func (c *Cursor) poll(i int, q logRequest) (logResponse, error) {
	q.Cursor = c.id
	send := c.s.o.Request
	if c.nodes[i] == c.s.o.Self {
		send = c.s.Serve
	}
	reply, err := send(c.nodes[i], q.encode())
	if err != nil {
		return logResponse{}, err
	}
	return decodeLogResponse(reply)
}
