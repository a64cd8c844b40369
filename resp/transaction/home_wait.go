package transaction

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/resp/command"
)

// HomeWait is a blocking command that runs in another region.
type HomeWait struct {
	regions          *region.Service
	home, user       string
	command, unblock []byte // the two requests, in RESP
}

// NewHomeWait prepares the request's command to run in a region.
func NewHomeWait(r *command.Request, home string) HomeWait {
	id := []byte(rand.Text())
	return HomeWait{
		regions: r.Handler.Cluster.Regions(), home: home, user: r.Session.User,
		command: appendCommands(nil, append(onBehalf(r), []byte(waitOption), id), r.Args),
		unblock: encodeForwarded(r, [][][]byte{{[]byte(unblockName), id}}),
	}
}

// Run runs the command. The end of ctx is a disconnect for the home, and loses a reply that is on its way.
func (w HomeWait) Run(ctx context.Context) ([]byte, error) { return w.send(ctx, w.command) }

func (w HomeWait) send(ctx context.Context, request []byte) ([]byte, error) {
	rest, err := w.regions.RunAt(ctx, w.home, w.user, request)
	if reply := lastReply(rest, 1); reply != nil {
		return reply, nil
	}
	return nil, cmp.Or(err, cluster.ErrNoQuorum)
}

// unblockTimeout is how long Unblock tries.
const unblockTimeout = 5 * time.Second

// Unblock asks the home to end the wait, so that Run returns null or what was already taken. It repeats the request
// while the command is not blocked there, and reports whether the home has confirmed it.
func (w HomeWait) Unblock(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, unblockTimeout)
	defer cancel()
	for {
		reply, _ := w.send(ctx, w.unblock)
		if string(reply) == ":1\r\n" {
			return true
		}
		if isUnknown(reply) || !command.Sleep(ctx, command.WaitRetry) {
			return false
		}
	}
}

const unblockName = "kindred.unblock"

func unblockSpec() command.Spec {
	return command.Spec{
		Name: unblockName, Arity: -2, Flags: command.NoScript | command.NoAuth | command.SkipMonitor,
		Since: command.Kindred, Complexity: "O(N) with the number of blocked clients.", MayWait: unblockForwarded,
		Summary: "Internal: ends the wait of a blocking command that another region has forwarded.",
	}
}

// kindred.unblock id [LOCAL]: 1 if the command was blocked on this node or, without LOCAL, on another of the region.
func unblockForwarded(r *command.Request) {
	if r.Session.RemoteAddr != command.PeerAddress {
		r.Fail(errNotBehalf)
		return
	}
	ended := r.Handler.Waiting.EndForwarded(string(r.Args[1]))
	if !ended && len(r.Args) == 2 {
		local := encodeForwarded(r, [][][]byte{{r.Args[0], r.Args[1], []byte("local")}})
		for answer := range r.Handler.Cluster.AskNodes(cluster.Question{Commands: local, User: r.Session.User}) {
			ended = ended || string(lastReply(answer.Reply, 1)) == ":1\r\n"
		}
	}
	if ended {
		r.Reply.Int(1)
	} else {
		r.Reply.Int(0)
	}
}
