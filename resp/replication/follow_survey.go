package replication

import (
	"context"
	"slices"
	"time"
)

// survey asks servers about themselves, over connections that it keeps. It is for one goroutine.
type survey struct {
	s       *Follower
	target  *Target
	timeout time.Duration // of one question
	conns   map[string]*master
}

func (s *Follower) newSurvey(t *Target, timeout time.Duration) *survey {
	return &survey{s: s, target: t, timeout: timeout, conns: map[string]*master{}}
}

func (v *survey) close() {
	for _, m := range v.conns {
		_ = m.Close() // nothing is under way
	}
	clear(v.conns)
}

// ask returns the text that a server answers. A kept connection that was closed meanwhile is replaced.
func (v *survey) ask(ctx context.Context, address string, words ...string) (text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, v.timeout)
	defer cancel()
	m, kept := v.conns[address]
	if !kept {
		if m, err = v.s.connect(ctx, v.target, address); err != nil {
			return "", err
		}
		v.conns[address] = m
	}
	err = m.within(ctx, func() (err error) {
		text, err = m.bulk(words...)
		return err
	})
	if err == nil {
		return text, nil
	}
	_ = m.Close() // it is broken
	delete(v.conns, address)
	if kept && ctx.Err() == nil {
		return v.ask(ctx, address, words...)
	}
	return "", err
}

func (v *survey) server(ctx context.Context, address string) (server, error) {
	info, err := v.ask(ctx, address, "INFO")
	if err != nil {
		return server{}, err
	}
	return serverOf(info, address)
}

// shards are the masters that a server stands for: itself where there is no Redis Cluster.
func (v *survey) shards(ctx context.Context, of server) ([]shard, error) {
	if !of.clustered {
		return []shard{{address: of.address, peers: of.peers}}, nil
	}
	list, _, err := v.masters(ctx, of.address)
	return list, err
}

func (v *survey) masters(ctx context.Context, address string) (list []shard, moving bool, err error) {
	nodes, err := v.ask(ctx, address, "CLUSTER", "NODES")
	if err != nil {
		return nil, false, err
	}
	return mastersOf(nodes, address)
}

// agreed reports whether each master of a Redis Cluster knows exactly these shards, and none moves a slot.
func (v *survey) agreed(ctx context.Context, shards []shard) bool {
	for _, s := range shards {
		known, moving, err := v.masters(ctx, s.address)
		if err != nil || moving || len(known) != len(shards) {
			return false
		}
		for _, k := range known {
			if !slices.ContainsFunc(shards, func(other shard) bool { return sameShard(k, other) }) {
				return false
			}
		}
	}
	return true
}

// successor is the server to follow of a Redis that is no cluster: the present one while it continues the stream in
// its role, else a peer that was promoted, else the present one as it is.
func (v *survey) successor(ctx context.Context, p Progress) (server, error) {
	present, err := v.server(ctx, p.Address)
	continues := func(s server) bool { return p.History == "" || s.continues(p.History) }
	if err == nil && continues(present) && (present.master || v.target.Replica) {
		return present, nil
	}
	for _, address := range slices.Concat(present.peers, p.Peers) {
		other, err := v.server(ctx, address)
		if err == nil && other.master && (continues(other) || other.replID == present.replID) {
			return other, nil
		}
	}
	return present, err
}
