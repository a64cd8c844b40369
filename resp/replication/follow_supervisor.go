package replication

import (
	"context"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
)

const (
	probeEvery   = 500 * time.Millisecond
	probeTimeout = 2 * time.Second
	// reshardedAfter is how long the slots must be stable before masters are copied again.
	reshardedAfter = 2 * time.Second
)

// supervisor runs a follower for each master of the source.
type supervisor struct {
	s         *Follower
	probe     *prober
	followers []*sourceFollower
	// seen are the shards of the last refresh, unchanged since seenAt. informant reported them, and is queried first.
	seen      []shard
	seenAt    time.Time
	informant string
	// moving means that slots were seen to move, and that not all masters have confirmed the end since.
	moving bool
}

// supervise follows a target, from the progress of its masters, until the context ends.
func supervise(ctx context.Context, s *Follower, t *Target, all []Progress) {
	v := &supervisor{s: s, probe: s.newProber(t, probeTimeout)}
	defer v.probe.close()
	for _, p := range all {
		v.followers = append(v.followers, newFollower(s, t, p))
		v.moving = v.moving || p.Moving
	}
	v.preferTarget()
	v.launch(ctx, v.followers)
	for {
		v.refresh(ctx)
		select {
		case <-time.After(probeEvery):
		case <-ctx.Done():
			for _, f := range v.followers {
				f.stop()
			}
			return
		}
	}
}

// preferTarget makes the node that the user has named the informant, since a master that is cut off from its cluster
// does not know of its failover. Without node IDs, another server at that address could not be told apart.
func (v *supervisor) preferTarget() {
	if !slices.ContainsFunc(v.followers, func(f *sourceFollower) bool { return f.progress().MasterID == "" }) {
		v.informant = v.probe.target.Address()
	}
}

// refresh finds the masters and updates the followers to match. Followers report unreachable masters themselves.
func (v *supervisor) refresh(ctx context.Context) {
	if t := v.s.target(); t != nil && t.ID == v.probe.target.ID && t.Attempt != v.probe.target.Attempt {
		v.probe.close()
		v.probe.target = t
		v.preferTarget()
		for _, f := range v.followers {
			f.retarget(t)
		}
	}
	before := make([]Progress, len(v.followers))
	for i, f := range v.followers {
		before[i] = f.progress()
	}
	clear(v.probe.failures)
	shards := v.discover(ctx, before)
	for i, f := range v.followers {
		f.change(func(*Progress) { f.peerErrors = v.probe.unreachable(before[i].Peers) })
	}
	if shards == nil {
		return
	}
	matched := 0
	for i, f := range v.followers {
		if j := slices.IndexFunc(shards, f.follows); j >= 0 {
			matched++
			f.relocate(before[i].Address, shards[j].address, shards[j].peers)
			f.change(func(p *Progress) { p.MasterID = shards[j].id })
		}
	}
	moving, disputed, complete := v.probe.poll(ctx, shards)
	if moving || disputed || !slices.EqualFunc(shards, v.seen, sameShard) {
		v.seen, v.seenAt = shards, time.Now()
	}
	changed := matched != len(shards) || matched != len(v.followers)
	v.moving = moving || changed || (v.moving && !complete)
	for _, f := range v.followers {
		f.change(func(p *Progress) { p.Moving = v.moving || disputed })
	}
	if changed && complete && time.Since(v.seenAt) >= reshardedAfter {
		v.reshard(ctx, shards)
	}
}

// discover returns the masters of the source, nil when no server answers. The target's address is the last resort:
// it finds a Redis Cluster whose nodes all have new addresses.
func (v *supervisor) discover(ctx context.Context, all []Progress) (shards []shard) {
	if len(all) == 1 && all[0].Slots == nil {
		if found, err := v.probe.successor(ctx, all[0]); err == nil {
			shards, _ = v.probe.shards(ctx, found) // nil after an error
		}
		return shards
	}
	var known []string
	if v.informant != "" {
		known = append(known, v.informant)
	}
	for _, p := range all {
		known = append(append(known, p.Address), p.Peers...)
	}
	for _, address := range append(known, v.probe.target.Address()) {
		found, err := v.probe.server(ctx, address)
		if err == nil && (len(all) == 0 || v.probe.checkMember(ctx, found, all...) == nil) {
			shards, _ = v.probe.shards(ctx, found) // nil after an error
		}
		if shards != nil {
			v.informant = address
			break
		}
	}
	return shards
}

// reshard replaces the followers whose slots have changed. A master that has only lost slots keeps its progress.
func (v *supervisor) reshard(ctx context.Context, shards []shard) {
	var kept, gone, added []*sourceFollower
	for _, f := range v.followers {
		if slices.ContainsFunc(shards, f.follows) {
			kept = append(kept, f)
		} else {
			f.stop()
			gone = append(gone, f)
		}
	}
	t := v.probe.target
	for _, s := range shards {
		if slices.ContainsFunc(kept, func(f *sourceFollower) bool { return f.follows(s) }) {
			continue
		}
		p := Progress{Address: s.address, Attempt: t.Attempt, Phase: command.FollowConnecting, Overwrites: true}
		for _, f := range gone {
			if before := f.progress(); before.Address == s.address && f.slots.contains(s.slots) {
				p = before
			}
		}
		p.Slots, p.MasterID, p.Peers, p.Moving = s.slots, s.id, s.peers, false
		added = append(added, newFollower(v.s, t, p))
	}
	v.s.o.Logger.Info("the slots of the followed Redis have moved", "masters", len(shards), "changed", len(added))
	v.followers, v.moving = append(kept, added...), false
	v.launch(ctx, added)
}

// launch saves the progress of new followers in place of that of stopped ones, in one change, and starts them.
func (v *supervisor) launch(ctx context.Context, added []*sourceFollower) {
	var changes []metadata.Change
	for _, setting := range v.s.o.Register.List(progressName) {
		isOwn := func(f *sourceFollower) bool { return progressName+f.slots.name() == setting.Name }
		if !slices.ContainsFunc(v.followers, isOwn) {
			changes = append(changes, metadata.Change{Name: setting.Name, Deleted: true})
		}
	}
	for _, f := range added {
		p, name := f.progress(), progressName+f.slots.name()
		changes = append(changes, metadata.Change{Name: name, Value: encode(&p)})
	}
	if v.s.targetID() == v.probe.target.ID && v.s.lease.valid() {
		if err := v.s.o.Register.Apply(changes...); err != nil {
			v.s.o.Logger.Warn("the progress of a followed Redis was not saved", "error", err)
		}
	}
	for _, f := range added {
		f.start(ctx)
	}
}
