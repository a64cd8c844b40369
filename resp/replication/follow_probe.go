package replication

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

// prober queries servers about themselves over cached connections. It is not safe for concurrent use.
type prober struct {
	s        *Follower
	target   *Target
	timeout  time.Duration // per request
	conns    map[string]*sourceConn
	failures map[string]error // why connections have failed, by address
}

func (s *Follower) newProber(t *Target, timeout time.Duration) *prober {
	return &prober{s: s, target: t, timeout: timeout, conns: map[string]*sourceConn{}, failures: map[string]error{}}
}

func (v *prober) close() {
	for _, m := range v.conns {
		_ = m.Close() // nothing is under way
	}
	clear(v.conns)
}

// call returns a server's bulk reply. It reconnects if a cached connection was closed.
func (v *prober) call(ctx context.Context, address string, words ...string) (text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, v.timeout)
	defer cancel()
	m, kept := v.conns[address]
	if !kept {
		if m, err = v.s.connect(ctx, v.target, address); err != nil {
			v.failures[address] = err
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
		return v.call(ctx, address, words...)
	}
	return "", err
}

// unreachable describes the failed connections to some addresses, as a suffix for an error. It is empty if none has.
func (v *prober) unreachable(addresses []string) (text string) {
	for _, address := range addresses {
		if err := v.failures[address]; err != nil {
			text += "; " + address + ": " + err.Error()
		}
	}
	return text
}

// server describes a server, unless it replicates from this cluster.
func (v *prober) server(ctx context.Context, address string) (server, error) {
	info, err := v.call(ctx, address, "INFO")
	if err != nil {
		return server{}, err
	}
	found, err := serverOf(info, address)
	return found, cmp.Or(err, v.s.checkLoop(found.replID))
}

// shards returns the masters of a server's Redis Cluster, or the server itself if it is standalone.
func (v *prober) shards(ctx context.Context, of server) ([]shard, error) {
	if !of.clustered {
		return []shard{{address: of.address, peers: of.peers}}, nil
	}
	list, _, err := v.masters(ctx, of.address)
	return list, err
}

func (v *prober) masters(ctx context.Context, address string) (list []shard, moving bool, err error) {
	nodes, err := v.call(ctx, address, "CLUSTER", "NODES")
	if err != nil {
		return nil, false, err
	}
	return mastersOf(nodes, address)
}

var errForeign = errors.New("the server is not a node of the followed Redis Cluster (--replace copies it)")

// checkMember returns errForeign unless a server is in the Redis Cluster of some masters: it continues the stream of
// one, or knows its node ID. Addresses prove nothing, since they change and are reused.
func (v *prober) checkMember(ctx context.Context, s server, masters ...Progress) error {
	if !s.clustered {
		return errForeign
	}
	if slices.ContainsFunc(masters, func(p Progress) bool { return p.History != "" && s.continues(p.History) }) {
		return nil
	}
	nodes, err := v.call(ctx, s.address, "CLUSTER", "NODES")
	known := func(p Progress) bool { return p.MasterID == "" || strings.Contains(nodes, p.MasterID) }
	if err == nil && !slices.ContainsFunc(masters, known) {
		return errForeign
	}
	return err
}

// poll asks each master of a Redis Cluster, because only the two between which a slot moves know of it. moving reports
// that one moves a slot or divides the slots differently, disputed that one has another master for the same slots, as
// during a failover, and complete that all have answered and agree.
func (v *prober) poll(ctx context.Context, shards []shard) (moving, disputed, complete bool) {
	complete = true
	for _, s := range shards {
		if s.slots == nil {
			break
		}
		known, moves, err := v.masters(ctx, s.address)
		if err != nil {
			complete = false
			continue
		}
		for _, k := range known {
			i := slices.IndexFunc(shards, func(other shard) bool { return slices.Equal(k.slots, other.slots) })
			if i < 0 || moves || len(known) != len(shards) {
				return true, false, false
			}
			disputed = disputed || k.address != shards[i].address
		}
	}
	return false, disputed, complete && !disputed
}

// successor returns the server to follow of a Redis that is not a cluster: the current one while it continues the
// stream in its role, else a promoted peer, else the current one anyway.
func (v *prober) successor(ctx context.Context, p Progress) (server, error) {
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
