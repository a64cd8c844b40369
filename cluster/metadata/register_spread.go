package metadata

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/internal/wire"
)

// Peers are the other nodes.
type Peers interface {
	// Connected are the nodes that can be asked, and understand it. all says that these are all nodes of the cluster.
	Connected() (ids []string, all bool)
	// Ask sends a message to the Register of another node, and waits for what its Serve answers.
	Ask(id string, message []byte) ([]byte, error)
	// Leads reports whether what one node does for all is up to this one.
	Leads() bool
}

// The messages between registers.
const (
	stepTake    uint8 = iota // items, which the other takes
	stepCompare              // the sum of the sender's table. The answer is the other's; if they differ each asks the other what it has
	stepPull                 // a page. The answer is the key up to which it holds, and items
	stepForget               // a sum and a version: the other forgets marks up to the version if its table has the sum
)

// comparePause is the mean time between two comparisons of a node with another, each time one of them.
const comparePause = 10 * time.Second

// spread sends items to all nodes that are connected, and waits for them.
func (r *Register) spread(items []keyed) {
	ids, _ := r.options.Peers.Connected()
	if len(ids) == 0 {
		return
	}
	message := appendItems([]byte{stepTake}, items)
	var all sync.WaitGroup
	for _, id := range ids {
		all.Go(func() {
			if _, err := r.options.Peers.Ask(id, message); err != nil {
				r.options.Logger.Warn("a node has not confirmed a shared setting, and learns of it later", "peer", id, "error", err)
			}
		})
	}
	all.Wait()
}

// Up compares with a node that was just connected. It does not wait.
func (r *Register) Up(id string) { r.options.Go(func() { r.compare(id) }) }

// Run compares with others until the context ends.
func (r *Register) Run(ctx context.Context) {
	for {
		select {
		case <-time.After(comparePause/2 + rand.N(comparePause)):
		case <-ctx.Done():
			return
		}
		ids, all := r.options.Peers.Connected()
		if len(ids) > 0 {
			r.compare(ids[rand.IntN(len(ids))])
		}
		if all && r.options.Peers.Leads() {
			r.forget(ids)
		}
	}
}

func (r *Register) compare(id string) {
	sum := r.known.Load().sum
	answer, err := r.options.Peers.Ask(id, binary.BigEndian.AppendUint64([]byte{stepCompare}, sum))
	switch {
	case err != nil || len(answer) != 8:
	case binary.BigEndian.Uint64(answer) != sum:
		r.pull(id)
	default:
		r.learned()
	}
}

// Told is closed when another node has told this one all that it has, once since the start.
func (r *Register) Told() <-chan struct{} { return r.told }

func (r *Register) learned() {
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-r.told:
	default:
		close(r.told)
	}
}

// pull learns what another node has that this one has not. One pull from a node is under way at a time.
func (r *Register) pull(id string) {
	r.mu.Lock()
	busy := r.pulling[id]
	r.pulling[id] = true
	r.mu.Unlock()
	if busy {
		return
	}
	defer func() {
		r.mu.Lock()
		delete(r.pulling, id)
		r.mu.Unlock()
	}()
	for after, more := "", true; more; more = after != "" {
		page := r.known.Load().page(after)
		answer, err := r.options.Peers.Ask(id, page.encode([]byte{stepPull}))
		if err == nil {
			after, err = r.learn(answer)
		}
		if err != nil {
			r.options.Logger.Warn("shared settings could not be learned from a node", "peer", id, "error", err)
			return
		}
	}
	r.learned()
}

// learn takes the answer to a page, and returns up to which key it holds.
func (r *Register) learn(answer []byte) (reached string, err error) {
	in := wire.NewReader(answer)
	reached = in.Text()
	if in.Failed() {
		return "", ErrMalformed
	}
	return reached, r.take(in.Rest())
}

func (r *Register) take(message []byte) error {
	items, err := parseItems(message)
	if err != nil {
		return err
	}
	_, err = r.change(func(*table) []keyed { return items })
	return err
}

// Serve answers a message of another node's Register. It may wait for the disk.
func (r *Register) Serve(from string, message []byte) ([]byte, error) {
	if len(message) == 0 {
		return nil, ErrMalformed
	}
	switch step, rest := message[0], message[1:]; {
	case step == stepTake:
		return nil, r.take(rest)
	case step == stepCompare && len(rest) == 8:
		sum := r.known.Load().sum
		// A peer that has dialed this node, and that this node has yet to reach, is compared with then.
		if ids, _ := r.options.Peers.Connected(); sum != binary.BigEndian.Uint64(rest) && slices.Contains(ids, from) {
			r.options.Go(func() { r.pull(from) })
		}
		return binary.BigEndian.AppendUint64(nil, sum), nil
	case step == stepPull:
		p, err := parsePage(rest)
		if err != nil {
			return nil, err
		}
		items, reached := r.known.Load().beyond(p)
		return appendItems(wire.AppendBytes(nil, reached), items), nil
	case step == stepForget && len(rest) == 16:
		return nil, r.forgetUpTo(binary.BigEndian.Uint64(rest), binary.BigEndian.Uint64(rest[8:]))
	}
	return nil, ErrMalformed
}
