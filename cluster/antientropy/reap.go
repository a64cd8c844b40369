package antientropy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/throttle"
)

// The first primary of a slot reaps its tombstones on behalf of all nodes, in four phases:
//
//  1. Poll every node of the cluster. All primaries must have the same tombstone on disk, and other nodes must
//     have it or nothing. No node may hold hints of the slot, or a batch log entry for it.
//  2. Wait until no earlier message can still arrive. Nodes that have responded send no older data. Other
//     regions are asked meanwhile.
//  3. Poll again. Nothing may have changed.
//  4. Every node erases the tombstone if it is still the same. This node does so last, after all others.
//
// An unreachable node aborts any phase. If phase 4 is interrupted, anti-entropy restores the tombstone from the nodes
// that still hold it, and it is reaped later.
const (
	// reapPause is the default of Options.ReapPause.
	reapPause = 5 * time.Second
	// maxAgeFactor multiplies the maximum message age for the wait in phase 2: once for the message, and once for
	// process pauses at either end.
	maxAgeFactor = 2
	// forgetTries is the number of attempts to send kindForget to a node, forgetPause apart.
	forgetTries = 3
	forgetPause = time.Second
	// recordCost is the approximate cost of scanning a record, in bytes charged to the throttle.
	recordCost = 64
)

// reapLoop reaps tombstones until ctx ends.
func (r *Repairer) reapLoop(ctx context.Context) {
	for throttle.Sleep(ctx, r.jittered(r.o.ReapPause)) == nil && r.limiter.Wait(ctx) == nil {
		if err := r.reapAll(ctx); err != nil && ctx.Err() == nil {
			r.o.Logger.Debug("reaping was aborted", "error", err)
		}
	}
}

// reapPass is one pass over the tombstones of the slots whose first primary is this node.
type reapPass struct {
	r     *Repairer
	table *ring.Table
	nodes []ring.NodeID // all other nodes
	from  engine.Cursor
	held  [reasons]int64
}

// reapAll makes one pass over the tombstones. Stats reports those held back until the next pass.
func (r *Repairer) reapAll(ctx context.Context) error {
	w := &reapPass{r: r, table: r.o.Ring()}
	for _, n := range w.table.Nodes() {
		if n.ID != r.o.Self {
			w.nodes = append(w.nodes, n.ID)
		}
	}
	slots := w.slots()
	err := w.reapSlots(ctx, slots)
	r.mu.Lock()
	r.held = w.held
	r.mu.Unlock()
	return err
}

// slots returns the slots with tombstones whose first primary is this node.
func (w *reapPass) slots() *engine.SlotSet {
	set := &engine.SlotSet{}
	for slot := range w.r.o.Store.SlotsWithTombstones().All() {
		if primaries := w.table.Primaries(slot); len(primaries) > 0 && primaries[0] == w.r.o.Self {
			set.Add(slot)
		}
	}
	return set
}

func (w *reapPass) reapSlots(ctx context.Context, slots *engine.SlotSet) error {
	if reason, ok := w.blocked(); ok {
		w.held[reason] += w.r.o.Store.Tombstones(slots)
		return nil
	}
	for more := true; more; {
		if err := w.r.limiter.Wait(ctx); err != nil {
			return err
		}
		var items []item
		var err error
		items, more, err = w.gather(slots)
		if err == nil && len(items) > 0 {
			err = w.reap(ctx, items)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// blocked reports whether nothing can be reaped at present, and why.
func (w *reapPass) blocked() (Reason, bool) {
	if w.table.Changing() || w.r.o.Ring() != w.table {
		return HeldChanging, true
	}
	for _, id := range w.nodes {
		if !w.r.o.Peers.Up(string(id)) {
			return HeldDown, true
		}
	}
	return 0, false
}

// gather returns the next batch of tombstones that are old enough.
func (w *reapPass) gather(slots *engine.SlotSet) (items []item, more bool, err error) {
	young := w.r.o.Now().Add(-maxAgeFactor * w.r.o.Settings().Oldest).UnixMilli()
	records, names := 0, 0
	err = w.r.o.Store.Scan(slots, w.from, func(p engine.Cursor, key object.Key, o *object.Object) bool {
		if (len(items) >= tombstonesAtOnce/2 || names >= tombstonesBytes) && p != w.from {
			w.from, more = p, true
			return false
		}
		w.from = p
		records++
		switch {
		case !o.Tombstone():
		case w.r.o.Without&RuleLate == 0 && o.Context.Newest().Milliseconds() > young:
			w.held[HeldYoung]++
		case w.r.o.Regions != nil && !w.r.o.Regions.MayReap(key, o.Context.Newest()):
			w.held[HeldDown]++
		case len(items) < tombstonesAtOnce:
			items = append(items, item{key, o.Context.Digest()})
			names += len(key.Name)
		}
		return true
	})
	w.r.limiter.Spend(records * recordCost)
	return items, more, err
}

// reap takes a batch of tombstones through the four phases.
func (w *reapPass) reap(ctx context.Context, items []item) error {
	returned := w.r.returned.Load()
	before, err := w.poll(ctx, items)
	if err != nil {
		return w.holdAll(items, err)
	}
	agreed, indices := w.agreed(items, before)
	if len(agreed) == 0 {
		return nil
	}
	if w.r.o.Without&RuleLate == 0 {
		polled := time.Now()
		confirmed := w.askRegions(ctx, agreed)
		if err := throttle.Sleep(ctx, maxAgeFactor*oldestOf(before)-time.Since(polled)); err != nil {
			return err
		}
		after, err := w.poll(ctx, agreed)
		if err != nil {
			return w.holdAll(agreed, err)
		}
		var last []item
		for i := range agreed {
			held, ok := verdict(after, i, w.r.o.Without)
			switch {
			case !ok:
				w.held[held]++
			case !steady(before, after, indices[i], i) || !confirmed[i]:
				w.held[HeldDiffers]++
			default:
				last = append(last, agreed[i])
			}
		}
		agreed = last
	}
	if reason, ok := w.blocked(); ok || w.r.returned.Load() != returned {
		w.held[reason] += int64(len(agreed)) // a reconnect counts as HeldDown, the zero Reason
		return nil
	}
	return w.forget(ctx, agreed)
}

// askRegions reports for each tombstone whether the other regions agree.
func (w *reapPass) askRegions(ctx context.Context, items []item) []bool {
	if w.r.o.Regions == nil {
		return slices.Repeat([]bool{true}, len(items))
	}
	keys := make([]object.Key, len(items))
	for i := range items {
		keys[i] = items[i].key
	}
	return w.r.o.Regions.ConfirmReap(ctx, keys)
}

// holdAll counts tombstones as held back by a failed request.
func (w *reapPass) holdAll(items []item, err error) error {
	reason := HeldDown
	if errors.Is(err, ErrNotShared) {
		reason = HeldChanging
	}
	w.held[reason] += int64(len(items))
	return err
}

// agreed returns the tombstones on which all nodes agree, with their indices.
func (w *reapPass) agreed(items []item, votes []*vote) (out []item, indices []int) {
	for i := range items {
		held, ok := verdict(votes, i, w.r.o.Without)
		if !ok {
			w.held[held]++
			continue
		}
		out, indices = append(out, items[i]), append(indices, i)
	}
	return out, indices
}

func oldestOf(votes []*vote) time.Duration {
	var oldest time.Duration
	for _, o := range votes {
		oldest = max(oldest, o.oldest)
	}
	return oldest
}

// poll collects the votes of all nodes, this one first.
func (w *reapPass) poll(ctx context.Context, items []item) ([]*vote, error) {
	request := appendAgreeRequest(w.table.Version(), items)
	own, err := w.r.serveAgree(request)
	if err != nil {
		return nil, err
	}
	responses, err := w.callAll(ctx, kindAgree, request)
	if err != nil {
		return nil, err
	}
	var votes []*vote
	for _, response := range append([][]byte{own}, responses...) {
		o, err := decodeVote(response, len(items))
		if err != nil {
			return nil, err
		}
		votes = append(votes, o)
	}
	return votes, nil
}

// callAll sends a request to all other nodes sequentially.
func (w *reapPass) callAll(ctx context.Context, kind uint8, message []byte) ([][]byte, error) {
	var responses [][]byte
	for _, id := range w.nodes {
		response, err := w.r.call(ctx, id, kind, message)
		if err != nil {
			return nil, fmt.Errorf("node %.8s: %w", id, err)
		}
		responses = append(responses, response)
	}
	return responses, nil
}

// forget erases tombstones on all nodes.
func (w *reapPass) forget(ctx context.Context, items []item) error {
	if len(items) == 0 {
		return nil
	}
	var message []byte
	for _, i := range items {
		message = appendItem(message, i.key, i.digest)
	}
	for _, id := range w.nodes {
		var err error
		for try := range forgetTries {
			if try > 0 {
				if throttle.Sleep(ctx, forgetPause) != nil {
					return ctx.Err()
				}
			}
			_, err = w.r.call(ctx, id, kindForget, message)
			if err == nil {
				break
			}
		}
		if err != nil {
			return w.holdAll(items, err)
		}
	}
	reaped, err := w.r.forget(items)
	w.r.stats.reaped.Add(uint64(reaped))
	return err
}

// serveAgree responds with this node's state of each tombstone, after syncing that state to disk.
func (r *Repairer) serveAgree(payload []byte) ([]byte, error) {
	version, items, err := decodeAgreeRequest(payload)
	if err != nil {
		return nil, err
	}
	table := r.o.Ring()
	if table.Version() != version || table.Changing() {
		return nil, ErrNotShared
	}
	o := &vote{oldest: min(r.o.Settings().Oldest, maxOldest)}
	for _, i := range items {
		slot := i.key.Slot()
		changed := r.o.Store.Changed(slot)
		own, err := r.o.Store.Peek(i.key)
		s := state{state: agreeDiffers}
		switch {
		case err != nil:
			return nil, err
		case r.o.Hints(i.key):
			s.state = agreeHints
		case i.isTombstone(own):
			s.state = agreeHolds
		case own == nil && !slices.Contains(table.Primaries(slot), r.o.Self):
			s = state{agreeNothing, changed}
		}
		o.states = append(o.states, s)
	}
	mark := r.o.Store.SyncMark()
	if !r.o.Store.Synced(mark) && r.o.Without&RuleSynced == 0 {
		if err := r.o.Store.Sync(); err != nil {
			return nil, fmt.Errorf("sync: %w", err)
		}
	}
	return o.append(nil), nil
}

// serveForget erases tombstones on which all nodes have agreed.
func (r *Repairer) serveForget(payload []byte) ([]byte, error) {
	items, err := decodeItems(payload, tombstonesAtOnce)
	if err == nil {
		_, err = r.forget(items)
	}
	return nil, err
}

// Run erases the tombstone if it is unchanged.
func (f *forgetTxn) Run(access *engine.Access) {
	if f.isTombstone(access.Raw(f.key)) {
		access.Reap(f.key)
	}
}

// forget erases the tombstones that this store still has, and returns their number.
func (r *Repairer) forget(items []item) (forgot int, err error) {
	return forgetAll(r.o.Store, items, func(i item) engine.Func { return &forgetTxn{i} })
}

// forgetAll runs for each item a txn function that may erase its key, and returns the number of erased keys.
func forgetAll(store *engine.Store, items []item, fn func(item) engine.Func) (forgot int, err error) {
	tasks := make([]*engine.Task, len(items))
	for i := range items {
		tasks[i] = &engine.Task{Slot: items[i].key.Slot(), Func: fn(items[i])}
	}
	done := make(chan struct{})
	if !store.Do(tasks, func() { close(done) }) {
		<-done
	}
	for _, t := range tasks {
		if t.Err != nil {
			return forgot, t.Err
		}
		forgot += len(t.Changes)
	}
	if forgot > 0 {
		mutant.Reach(mutant.AfterForget, uint64(store.Node()))
	}
	return forgot, nil
}
