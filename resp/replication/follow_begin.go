package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
)

// Errors of Begin.
var (
	errOccupied = errors.New("the cluster has keys, which would be lost: " +
		"use kindred follow --replace, or FOLLOW START with REPLACE")
	errDatabases = fmt.Errorf("a node that follows a Redis has at most %d databases: see the directive databases",
		command.CheckpointDatabase)
	errOlderNodes = errors.New("nodes of an older version would expire keys that the Redis renews: upgrade them first")
)

// Begin makes the cluster follow a Redis, after checking that it is reachable. Only a target with Replace discards
// keys. Without it, naming the current source starts another attempt with the same progress.
func (s *Follower) Begin(ctx context.Context, t Target) error {
	switch {
	case s.o.Handler.Settings().Databases > command.CheckpointDatabase:
		return errDatabases
	case !s.o.Cluster.Replays():
		return errOlderNodes
	}
	current, all := s.State()
	resumes := current != nil && !t.Replace && (t.Redirect || follows(current, all, t.Address()))
	if !resumes && !t.Replace {
		if n, err := s.keys(); err != nil || n > 0 {
			return errors.Join(err, errOccupied)
		}
	}
	probe := s.newProber(&t, dialTimeout)
	defer probe.close()
	first, err := probe.server(ctx, t.Address())
	if err != nil {
		return err
	}
	masters, err := probe.shards(ctx, first)
	if err != nil {
		return err
	}
	t.Replica = !first.master
	if !resumes {
		return s.newSession(&t, masters, false)
	}
	if len(all) > 0 && all[0].Slots != nil && t.Redirect && t.Address() != current.Address() {
		if err := probe.checkMember(ctx, first, all...); errors.Is(err, errForeign) {
			return s.newSession(&t, masters, true)
		} else if err != nil {
			return err
		}
	}
	t.ID, t.Attempt, t.Replace = current.ID, current.Attempt+1, current.Replace
	if t.Address() == current.Address() && wasReplaced(first, all) {
		t.Superseded, t.Replica = true, current.Replica
	}
	return s.o.Register.Set(targetName, encodeTarget(&t))
}

// newSession stores a target with fresh progress. One that is redirected overwrites the copy so far, and keeps the
// record of what has happened to it. It is refused once clients have written, as its snapshots would be.
func (s *Follower) newSession(t *Target, masters []shard, redirected bool) error {
	if redirected {
		if err := s.mayReplace(); err != nil {
			return err
		}
	}
	if err := s.o.Handler.ForgetRestore(); err != nil {
		return err
	}
	t.ID = fmt.Sprint(time.Now().UnixNano())
	changes := []metadata.Change{{Name: targetName, Value: encodeTarget(t)}}
	for _, m := range masters {
		p := Progress{
			Target: t.ID, Address: m.address, Slots: m.slots, MasterID: m.id, Peers: m.peers,
			Phase: command.FollowConnecting, Overwrites: redirected,
		}
		changes = append(changes, metadata.Change{Name: progressName + m.slots.name(), Value: encode(&p)})
	}
	if redirected {
		return s.o.Register.Replace(progressName, changes...)
	}
	return s.o.Register.Replace(prefix, changes...)
}

// wasReplaced reports whether the follower has left a standalone server, and could return to it only with a snapshot.
func wasReplaced(s server, all []Progress) bool {
	return slices.ContainsFunc(all, func(p Progress) bool {
		return p.Slots == nil && p.Address != s.address && p.History != "" && !s.continues(p.History)
	})
}

// follows reports whether an address is that of the target or of one of its masters.
func follows(t *Target, all []Progress, address string) bool {
	for _, p := range all {
		if p.Address == address {
			return true
		}
	}
	return t.Address() == address
}
