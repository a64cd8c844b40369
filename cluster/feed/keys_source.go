package feed

import (
	"math/rand/v2"
	"time"
)

const (
	// keysPoll is how long a poll is held when there are no changes.
	keysPoll = 500 * time.Millisecond
	// keysLease is how long changes are recorded after the latest poll.
	keysLease = 10 * keysPoll
	// keptChanges bounds the changes that are kept, and keptBytes their names. A follower that is further behind has
	// lost some.
	keptChanges = 1 << 17
	keptBytes   = 16 << 20
	// maxUpdateChanges and maxUpdateBytes bound a response. The remainder goes in the next.
	maxUpdateChanges = 1 << 14
	maxUpdateBytes   = 1 << 20
	// A change that is not urgent waits for a response that is sent anyway, for up to deferInterval and while such
	// changes total less than maxDeferred bytes, counting changeOverhead for each.
	deferInterval  = 20 * time.Millisecond
	maxDeferred    = 64 << 10
	changeOverhead = 16
)

// keySource holds the recent changes to this node's store for its followers. It is guarded by KeyFeed.mu.
type keySource struct {
	at      position
	changes []Change // the latest; empty while there is no follower
	bytes   int      // of their names
	until   time.Time
	waiting []pendingPoll
	// urgent is the sequence number of the latest change that followers must get at once. deferred is the size of later
	// ones.
	urgent   uint64
	deferred int
}

// pendingPoll is a follower's poll that waits for changes.
type pendingPoll struct {
	pos      position
	reply    func([]byte)
	polledAt time.Time
}

func newKeySource() keySource { return keySource{at: position{rand.Uint64() | 1, 1}} }

// record records changes, and returns the responses to send now.
func (o *keySource) record(changes []Change, urgent bool) (responses []func()) {
	for _, c := range changes {
		o.bytes += len(c.Name)
		o.deferred += len(c.Name) + changeOverhead
	}
	o.at.last += uint64(len(changes))
	o.changes = append(o.changes, changes...)
	if over := len(o.changes) - keptChanges; over > keptChanges || o.bytes > keptBytes {
		o.trim(max(over, 0))
	}
	if !urgent && o.deferred < maxDeferred {
		return nil
	}
	return o.flush()
}

// trim drops the n oldest changes, and more until the names take at most half of keptBytes.
func (o *keySource) trim(n int) {
	kept := 0
	for i, c := range o.changes {
		if i < n || o.bytes > keptBytes/2 {
			o.bytes -= len(c.Name)
			kept = i + 1
		}
	}
	o.changes = append(o.changes[:0], o.changes[kept:]...)
	clear(o.changes[len(o.changes):cap(o.changes)])
}

// reset starts a new epoch, so that all followers treat everything as changed.
func (o *keySource) reset() []func() {
	*o = keySource{at: position{rand.Uint64() | 1, 1}, until: o.until, waiting: o.waiting}
	return o.flush()
}

// poll responds to a follower now, or holds the poll until there are changes.
func (o *keySource) poll(pos position, now time.Time, reply func([]byte)) (responses []func()) {
	if pos.epoch == o.at.epoch && o.urgent <= pos.last && pos.last <= o.at.last {
		o.waiting = append(o.waiting, pendingPoll{pos, reply, now})
		return nil
	}
	return []func(){o.response(pos, reply)}
}

// flush returns the responses to all pending polls.
func (o *keySource) flush() (responses []func()) {
	o.urgent, o.deferred = o.at.last, 0
	for _, w := range o.waiting {
		responses = append(responses, o.response(w.pos, w.reply))
	}
	o.waiting = nil
	return responses
}

// expired returns the responses to the polls that have been held for keysPoll.
func (o *keySource) expired(now time.Time) (responses []func()) {
	for len(o.waiting) > 0 && now.Sub(o.waiting[0].polledAt) >= keysPoll {
		responses = append(responses, o.response(o.waiting[0].pos, o.waiting[0].reply))
		o.waiting = o.waiting[1:]
	}
	return responses
}

func (o *keySource) response(pos position, reply func([]byte)) func() {
	n := keysUpdate{position: o.at}
	behind := o.at.last - pos.last
	switch {
	case pos == position{}: // a new follower starts here
	case pos.epoch != o.at.epoch || behind > uint64(len(o.changes)):
		n.lost = true
	default:
		n.changes = o.changes[len(o.changes)-int(behind):]
		bytes := 0
		for i := range n.changes {
			bytes += len(n.changes[i].Name)
			if i == maxUpdateChanges || (bytes > maxUpdateBytes && i > 0) {
				n.last = pos.last + uint64(i)
				n.changes = n.changes[:i]
				break
			}
		}
	}
	payload := appendKeysUpdate(nil, n)
	return func() { reply(payload) }
}
