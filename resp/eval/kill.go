package eval

import (
	"fmt"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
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
	victim := Of(r.Handler).scripts.running.kill(eval)
	if victim != nil {
		r.Handler.Logger.Warn("a script was killed", "name", victim.name, "ran", r.Handler.Now().Sub(victim.began))
	}
	return victim != nil
}

// rerunTimeout is how long a kill waits for a slow script to run again.
const rerunTimeout = time.Second

// kill stops the longest-running script or function, and returns a copy of it, or nil.
func (s *runningScripts) kill(eval bool) *runningScript {
	s.mu.Lock()
	defer s.mu.Unlock()
	for began := time.Now(); ; {
		if victim := s.oldest(func(r *runningScript) bool { return r.eval == eval }); victim != nil {
			victim.killed = true
			victim.run.Stop(ErrScriptKilled)
			return &runningScript{name: victim.name, began: victim.began}
		}
		if max(time.Since(s.interrupted), time.Since(began)) >= rerunTimeout {
			return nil
		}
		s.mu.Unlock()
		time.Sleep(tickInterval)
		s.mu.Lock()
	}
}

// killOnPeers forwards the request to one peer after another until one kills a script. unreachable is the number of
// peers that did not respond.
func killOnPeers(r *command.Request) (killed bool, unreachable int) {
	status := r.Handler.Cluster.Status()
	for i, node := range status.Nodes {
		if i == status.Self {
			continue
		}
		reply, err := transaction.RunAt(r, node.ID, killTimeout)
		switch {
		case err != nil:
			unreachable++
		case len(reply) > 0 && reply[0] == '+':
			return true, unreachable
		}
	}
	return false, unreachable
}
