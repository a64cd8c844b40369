package eval

import (
	"fmt"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// killTimeout is how long a peer may take to kill a script.
const killTimeout = 2 * time.Second

// killScript kills this node's longest-running script or function. If none is running here, it kills one on the first
// peer that has one.
func killScript(r *command.Request, eval bool) {
	if killLocal(r, eval) {
		r.OK()
		return
	}
	unreachable := 0
	if r.Session.RemoteAddr != command.PeerAddress {
		var killed bool
		killed, unreachable = killOnPeers(r)
		if killed {
			r.OK()
			return
		}
	}
	if unreachable > 0 {
		r.Fail(fmt.Sprintf("%s %d other nodes could not be asked.", ErrNotBusy, unreachable))
		return
	}
	r.Fail(ErrNotBusy)
}

// killLocal kills a script on this node and reports whether there was one.
func killLocal(r *command.Request, eval bool) bool {
	s := &Of(r.Handler).scripts.running
	s.mu.Lock()
	defer s.mu.Unlock()
	victim := s.oldest(func(r *runningScript) bool { return r.eval == eval })
	if victim == nil {
		return false
	}
	victim.killed = true
	victim.run.Stop(ErrScriptKilled)
	r.Handler.Logger.Warn("a script was killed", "name", victim.name, "ran", r.Handler.Now().Sub(victim.began))
	return true
}

// killOnPeers forwards the request to one peer after another until one kills a script. unreachable is the number of
// peers that did not respond.
func killOnPeers(r *command.Request) (killed bool, unreachable int) {
	var command resp.Writer
	command.Array(len(r.Args))
	for _, arg := range r.Args {
		command.Bulk(arg)
	}
	status := r.Handler.Cluster.Status()
	for i, node := range status.Nodes {
		if i == status.Self {
			continue
		}
		reply, err := r.Handler.Cluster.Forward(node.ID, r.Session.User, command.Buf, killTimeout)
		switch {
		case err != nil:
			unreachable++
		case len(reply) > 0 && reply[0] == '+':
			return true, unreachable
		}
	}
	return false, unreachable
}
