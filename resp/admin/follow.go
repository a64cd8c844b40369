package admin

import (
	"context"
	"errors"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// followSpec is FOLLOW, which makes the cluster follow a running Redis; see package replication. REPLICAOF is its short
// form.

func followSpec() command.Spec {
	sub := func(s command.Spec) command.Spec {
		s.Flags, s.Group, s.Since = command.Admin|command.NoScript|command.NoMulti|command.Stale,
			"server", command.Kindred
		return s
	}
	return command.Spec{
		Name: "follow", Arity: -2, Group: "server", Since: command.Kindred, Complexity: "Depends on subcommand.",
		Summary: "A container for commands about a Redis that the cluster follows.",
		Subcommands: []command.Spec{
			sub(command.Spec{
				Name: "start", Arity: -4, Complexity: "O(1)", WaitsLong: true, Secrets: command.SecretsFrom(4),
				Usage: "<host> <port> [AUTH <password>|AUTH2 (<username> <password>)] [TLS] [INSECURE] " +
					"[CACERT <pem>] [CERT (<pem> <key>)] [REPLACE] [FORCE] [ASMASTER]",
				Summary: "Makes the cluster copy a running Redis and apply all its changes.", MayWait: followStart,
			}),
			sub(command.Spec{
				Name: "stop", Arity: -2, Usage: "[FORCE]", Complexity: "O(1)", MayWait: stopFollowing, WaitsLong: true,
				Summary: "Stops following and keeps the keys. An incomplete copy needs FORCE.",
			}),
			sub(command.Spec{
				Name: "wait", Arity: 3, Usage: "<milliseconds>", Complexity: "O(N) where N is the number of masters",
				Summary:   "Returns 1 if all writes of the Redis so far are applied before the timeout, else 0.",
				WaitsLong: true, MayWait: followWait,
			}),
			sub(command.Spec{
				Name: "status", Arity: 2, Complexity: "O(N) where N is the number of masters",
				Summary: "Returns the progress of replication from each master.", MayWait: followStatus,
			}),
			command.HelpSpec(command.Kindred, "server", 0),
		},
	}
}

// FOLLOW START host port [option ...]
func followStart(r *command.Request) {
	t := command.FollowTarget{Host: string(r.Args[2])}
	port, err := strconv.ParseUint(string(r.Args[3]), 10, 16)
	if err != nil || port == 0 {
		r.Fail("ERR " + errPort.Error())
		return
	}
	t.Port = int(port)
	for i := 4; i < len(r.Args); i++ {
		left := len(r.Args) - i - 1
		next := func() string { i++; return string(r.Args[i]) }
		switch {
		case r.Is(i, "auth") && left >= 1:
			t.Password = next()
		case r.Is(i, "auth2") && left >= 2:
			t.User = next()
			t.Password = next()
		case r.Is(i, "tls"):
			t.TLS = true
		case r.Is(i, "insecure"):
			t.Insecure = true
		case r.Is(i, "cacert") && left >= 1:
			t.CA = next()
		case r.Is(i, "cert") && left >= 2:
			t.Cert = next()
			t.Key = next()
		case r.Is(i, "replace"):
			t.Replace = true
		case r.Is(i, "force"):
			t.Force = true
		case r.Is(i, "asmaster"):
			t.AsMaster = true
		default:
			r.Fail(command.ErrSyntax)
			return
		}
	}
	follow(r, t)
}

func follow(r *command.Request, t command.FollowTarget) {
	if r.Handler.Follower == nil {
		r.Fail(errNoFollower)
		return
	}
	if err := r.Handler.Follower.Begin(r.Ctx, t); err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.OK()
}

const errNoFollower = "ERR this node cannot follow a Redis"

// FOLLOW STOP [FORCE]
func stopFollowing(r *command.Request) {
	force := len(r.Args) == 3 && r.Is(2, "force")
	if len(r.Args) > 2 && !force {
		r.Fail(command.ErrSyntax)
		return
	}
	unfollow(r, force)
}

// followStop is REPLICAOF NO ONE.
func followStop(r *command.Request) { unfollow(r, false) }

func unfollow(r *command.Request, force bool) {
	if r.Handler.Follower == nil {
		r.Fail(errNoFollower)
		return
	}
	if err := r.Handler.Follower.End(r.Ctx, force); err != nil {
		r.FailErr(err)
		return
	}
	r.OK()
}

// FOLLOW WAIT milliseconds
func followWait(r *command.Request) {
	if r.Handler.Follower == nil {
		r.Fail(errNoFollower)
		return
	}
	ms, ok := wire.ParseInt(r.Args[2])
	if !ok || ms < 0 || ms > math.MaxInt32 {
		r.Fail("ERR timeout is not an integer or out of range")
		return
	}
	ctx, cancel := context.WithTimeout(r.Ctx, time.Duration(max(ms, 1))*time.Millisecond)
	defer cancel()
	switch caughtUp, err := r.Handler.Follower.CaughtUp(ctx); {
	case err != nil:
		r.Fail("ERR the offset of the Redis is unknown: " + err.Error())
	case caughtUp:
		r.Reply.Int(1)
	default:
		r.Reply.Int(0)
	}
}

// FOLLOW STATUS → [{address, node, phase, …}]: a map for each master.
func followStatus(r *command.Request) {
	if r.Handler.Follower == nil {
		r.Fail(errNoFollower)
		return
	}
	t, all := r.Handler.Follower.State()
	if t != nil && len(all) == 0 {
		all = []command.FollowProgress{{Address: t.Address(), Phase: command.FollowConnecting}}
	}
	r.Reply.Array(len(all))
	for i := range all {
		p := &all[i]
		fields := []struct {
			name  string
			value any
		}{
			{"address", p.Address}, {"node", p.Node}, {"phase", p.ShownPhase()}, {"offset", p.Offset},
			{"received", max(p.Received, p.Offset)}, {"lag", p.Lag},
			{"last-io", p.LastIO}, {"read", p.Read}, {"size", p.Size}, {"applied", p.Units}, {"refused", p.Refused},
			{"reasons", p.Reasons}, {"error", p.Error},
		}
		r.Reply.Map(len(fields))
		for _, f := range fields {
			r.Reply.BulkString(f.name)
			switch v := f.value.(type) {
			case string:
				r.Reply.BulkString(v)
			case int64:
				r.Reply.Int(v)
			case []string:
				command.WriteStrings(r, v)
			}
		}
	}
}

var errPort = errors.New("the port is not between 1 and 65535")

// replicaOfTarget is the Redis that REPLICAOF names, with the user and the password of masteruser and masterauth.
func replicaOfTarget(r *command.Request) (t command.FollowTarget, err error) {
	port, err := strconv.ParseUint(string(r.Args[2]), 10, 16)
	if err != nil || port == 0 {
		return t, errPort
	}
	directive := func(name string) string {
		if pair := r.Handler.Config.Get(name); len(pair) == 2 {
			return pair[1]
		}
		return ""
	}
	secure := directive("tls-replication") == "yes"
	return command.FollowTarget{
		Host: string(r.Args[1]), Port: int(port), User: directive("masteruser"), Password: directive("masterauth"),
		TLS: secure, NodeTLS: secure, Redirect: true,
	}, nil
}

// followed returns the Redis that the cluster follows, or nil, and the progress of its slowest master.
func followed(h *command.Handler) (t *command.FollowTarget, p command.FollowProgress) {
	if h.Follower == nil {
		return nil, p
	}
	t, all := h.Follower.State()
	if t != nil && len(all) == 1 { // a failover changes the address
		if host, port, err := net.SplitHostPort(all[0].Address); err == nil {
			t.Host = host
			t.Port, _ = strconv.Atoi(port) // it was formatted from a number
		}
	}
	p.Phase = command.FollowConnecting
	for i, other := range all {
		if i == 0 || other.Phase != command.FollowStream || (p.Phase == command.FollowStream && other.Lag > p.Lag) {
			p = other
		}
	}
	return t, p
}

// roleFor returns the role that a client sees while the cluster follows t. Clients may write meanwhile, and those that
// CLUSTER or SENTINEL has sent to a master refuse a node that calls itself anything else.
func roleFor(r *command.Request, t *command.FollowTarget) string {
	if t == nil || t.AsMaster || r.OnClusterPort() || usedAsSentinel(r.Handler) {
		return "master"
	}
	return "slave"
}

// writeMaster writes the INFO fields of a replica for the Redis that the cluster follows. Of several masters it shows
// the one that lags most.
func writeMaster(w *infoWriter) {
	t, p := followed(w.h)
	if w.field("role", roleFor(w.r, t)); t == nil {
		return
	}
	status, idle := "down", int64(-1)
	if p.Phase == command.FollowStream {
		status = "up"
	}
	if p.LastIO > 0 {
		idle = max(0, w.h.Now().UnixMilli()-p.LastIO) / 1000
	}
	w.field("master_host", t.Host)
	w.field("master_port", t.Port)
	w.field("master_link_status", status)
	w.field("master_last_io_seconds_ago", idle)
	w.field("master_sync_in_progress", flag(p.Phase == command.FollowSnapshot))
	w.field("slave_read_repl_offset", max(p.Received, p.Offset))
	w.field("slave_repl_offset", p.Offset)
	if p.Phase == command.FollowSnapshot {
		w.field("master_sync_total_bytes", p.Size)
		w.field("master_sync_read_bytes", p.Read)
		w.field("master_sync_left_bytes", max(0, p.Size-p.Read))
	}
	w.field("slave_priority", 0) // so that Sentinel never promotes it
	w.field("slave_read_only", 0)
	w.field("replica_announced", 1)
}
