package transaction

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// HomeOf returns the other region in which a command that ends a segment must run, with the commands to send there. It
// returns "" for one that runs here, or that the cluster will refuse.
func HomeOf(r *command.Request) (home string, commands [][][]byte) {
	regions := r.Handler.Cluster.Regions()
	if !regions.Routes() || r.Session.RemoteAddr == command.PeerAddress || r.Session.Replay {
		return "", nil
	}
	commands = Forwardable(r)
	if spec := r.Spec(); spec.Flags&command.Blocking != 0 || spec.Publishes() || spec.FullName() == "move" {
		commands = [][][]byte{r.Args}
	}
	var keys []object.Key
	writes := false
	for _, args := range commands {
		spec := r.Handler.Table().Find(args)
		writes = writes || (!spec.ChangesNothing() && !spec.Publishes())
		positions := spec.KeyPositions(args)
		if spec.Publishes() && regions.LivesElsewhere(args[1]) {
			positions = []int{1}
		}
		for _, i := range positions {
			keys = append(keys, object.Key{Name: string(args[i])})
		}
	}
	for i := 0; len(commands) > 1 && i < len(r.Session.Watched); i++ {
		keys = append(keys, object.Key{Name: r.Session.Watched[i].Name})
	}
	home, _ = regions.Route(region.Use{Keys: slices.Values(keys), Writes: writes, Regions: int(r.Quorum.Regions)})
	return home, commands
}

// Remote is a transaction, script or message that goes to another region as one command of a batch.
type Remote struct {
	command *cluster.Command
	replies int        // how many of Forwarded.Replies it has; its client gets the last
	queued  [][][]byte // of an EXEC
}

// NewRemote makes c stand for the commands from HomeOf, and ends the session's MULTI. If it can, it extends previous,
// which belongs to the command before c and may be nil. The home then batches consecutive scripts as usual.
func NewRemote(
	r *command.Request, c *cluster.Command, home string, commands [][][]byte, previous *cluster.Forwarded,
) Remote {
	remote, f, state := Remote{command: c, replies: len(commands)}, previous, appendCommands(nil, onBehalf(r))
	if f == nil || f.Home != home || f.User != r.Session.User || !bytes.HasPrefix(f.Commands, state) {
		f = &cluster.Forwarded{Home: home, User: r.Session.User, Commands: state}
		remote.replies++
	}
	f.Commands = appendCommands(f.Commands, commands...)
	r.Handler.Tracker.RunsElsewhere(r.Session, commands)
	*c = cluster.Command{Args: r.Args, Quorum: r.Quorum, Forwarded: f, Reply: c.Reply[:0]}
	for _, args := range commands {
		if spec := r.Handler.Table().Find(args); spec.IsScript {
			r.Handler.ScriptCache.Remember(spec, args[1])
		}
	}
	if r.Spec().FullName() == "exec" {
		remote.queued = r.Session.Transaction.Commands
		command.EndMulti(r.Session)
	}
	return remote
}

// Selects reports whether the session's database depends on the reply.
func (r Remote) Selects() bool { return slices.ContainsFunc(r.queued, isSelect) }

// Finish sets the reply of the command, which has run. The transactions of a batch must finish in order.
func (r Remote) Finish(s *frontend.Session) {
	c := r.command
	reply, rest := nthReply(c.Forwarded.Replies, r.replies)
	c.Forwarded.Replies = rest
	c.Reply, c.Forwarded = append(c.Reply, reply...), nil
	if reply == nil {
		c.Err = cmp.Or(c.Err, cluster.ErrNoQuorum)
	}
	followSelect(s, r.queued, reply)
}

// nthReply splits concatenated replies after the nth. Both results are nil if there are fewer.
func nthReply(replies []byte, n int) (reply, rest []byte) {
	for rest = replies; n > 0; n-- {
		reply, rest, _ = command.FirstReply(rest)
	}
	return reply, rest
}
