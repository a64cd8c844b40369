package coordinator

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A coordinator can die when a change is on its disk and no other store has it. Another node makes the next attempt at the command, and when the
// first is back nothing on its disk tells that its change was overtaken. So stores that have promised to take no earlier attempt remember the keys,
// and tell each peer when it connects, before anything else.

// overtaken are the keys of promises.
type overtaken struct {
	mu   sync.Mutex // guards keys
	keys map[object.Key]time.Time
}

const (
	// mostOvertaken is from how many keys on the old ones are forgotten. Promises are made for what was under way to a node when it was lost.
	mostOvertaken = 1 << 16
	// overtakenAtOnce is how many keys a message names.
	overtakenAtOnce = 500
)

func (o *overtaken) note(key object.Key) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.keys == nil {
		o.keys = map[object.Key]time.Time{}
	}
	if len(o.keys) >= mostOvertaken {
		for k, at := range o.keys {
			if time.Since(at) > rememberPromises {
				delete(o.keys, k)
			}
		}
	}
	if len(o.keys) < mostOvertaken {
		o.keys[key] = time.Now()
	}
}

// TellOvertaken tells a peer of keys for which it may hold a change that was overtaken before it was lost.
func (c *Coordinator) TellOvertaken(peer ring.NodeID) {
	if !c.Peers.SpeaksV20(string(peer)) {
		return
	}
	table := c.Ring()
	c.overtaken.mu.Lock()
	var m message
	n := 0
	var messages []message
	for key, at := range c.overtaken.keys {
		if time.Since(at) > rememberPromises || !slices.Contains(table.Primaries(key.Slot()), peer) {
			continue
		}
		m.b = wire.AppendKey(m.b, key)
		n++
		if n%overtakenAtOnce == 0 {
			messages = append(messages, m)
			m = message{}
		}
	}
	c.overtaken.mu.Unlock()
	if len(m.b) > 0 {
		messages = append(messages, m)
	}
	for i := range messages {
		c.Peers.CallParts(string(peer), KindOvertaken, 0, messages[i].parts(nil), c.Settings().Timeout, func(transport.Reply) {})
	}
}

// serveOvertaken takes back changes that an earlier run of this store has made of some keys, and that no other replica has.
func (c *Coordinator) serveOvertaken(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	var open []regret
	for r.Len() > 0 {
		key := object.Key(r.Key())
		if !r.Failed() && c.leftBehind(key) {
			open = append(open, c.orphanOf(key))
		}
	}
	if r.Failed() {
		return ErrMalformed
	}
	if len(open) > 0 {
		keys := make([]object.Key, len(open))
		for i := range open {
			keys[i] = open[i].key
		}
		d := c.unsure.hold(keys)
		c.running.start(func() {
			for i := range open {
				if err := c.retake(&open[i]); err != nil && !errors.Is(err, ErrClusterDown) {
					c.Logger.Warn("a change that another node may have made as well is kept", "error", err)
				}
			}
			c.unsure.end(d)
		})
	}
	request.Respond(StatusOK)
	return nil
}

// lastMoments is how long before its end a store can have made changes that it did not send, its clock's reserve included.
const lastMoments = causal.Reserve + 5*time.Second

// leftBehind reports whether this store has changed a key shortly before its last run ended. Where some client asked for W=1 then, that change alone may
// have been acknowledged, and is kept.
func (c *Coordinator) leftBehind(key object.Key) bool {
	own, err := c.Store.Peek(key)
	if err != nil || own == nil || c.Settings().Quorum.W < 2 {
		return false
	}
	end := c.Store.Begun()
	if c.lone.since(c.Store, causal.TimeAt(end.Milliseconds()-lastMoments.Milliseconds())) {
		return false
	}
	return slices.ContainsFunc(own.Context, func(e causal.Entry) bool {
		return e.Node == c.Store.Node() && e.Time <= end && e.Time.Milliseconds() > end.Milliseconds()-lastMoments.Milliseconds()
	})
}
