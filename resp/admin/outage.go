package admin

import (
	"context"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// DivertClients tells Sentinel clients of a new master, and sends clients away while this node is cut off or has left
// the cluster. updates returns a channel that is closed when the cluster changes, and configured receives after CONFIG
// SET. It runs until ctx ends.
func DivertClients(
	ctx context.Context, h *command.Handler, updates func() <-chan struct{}, configured <-chan struct{},
) {
	var detector outageDetector
	for dismissed := false; ; {
		changed := updates()
		status, settings := h.Cluster.Status(), h.Settings()
		v := detector.observe(sample{
			at: time.Now(), self: status.Nodes[status.Self].ID, nodes: candidates(h, &status),
			serves: status.Serves && !hasLeft(&status),
			quorum: min(max(settings.ReadQuorum, settings.WriteQuorum), members(&status)),
		})
		h.Divert(diversion(h, status, v))
		if v.from != nil {
			if told := publishSwitch(h, v.from, v.to); v.others != nil && usedAsSentinel(h) {
				closeClients(h, told)
			}
		}
		if hasLeft(&status) && v.wait == 0 { // nothing reaches subscribers and blocked clients here
			h.Clients.Kill(frontend.Filter{Type: frontend.SubscribedClient}, nil)
			h.Clients.Kill(frontend.Filter{Flags: "b"}, nil)
			if !dismissed && usedAsSentinel(h) { // the master changed while this node was leaving, and still served
				closeClients(h, nil)
			}
			dismissed = true
		}
		var due <-chan time.Time
		if v.wait > 0 {
			due = time.After(v.wait)
		}
		select {
		case <-changed:
		case <-configured:
		case <-due:
		case <-ctx.Done():
			return
		}
	}
}

func hasLeft(s *cluster.Status) bool { return s.Nodes[s.Self].State == "removed" }

// members counts the nodes that have slots.
func members(s *cluster.Status) (n int) {
	for i := range s.Nodes {
		n += flag(s.Nodes[i].Replicated > 0)
	}
	return n
}

// diversion returns the Diversion for a decision, or nil.
func diversion(h *command.Handler, status cluster.Status, v decision) *command.Diversion {
	left := hasLeft(&status)
	if v.others == nil && !left {
		return nil
	}
	d := &command.Diversion{}
	for _, n := range v.others {
		d.Nodes = append(d.Nodes, n.ID)
	}
	if v.wait > 0 {
		return d
	}
	routes := divertedMap(h, status, d.Nodes)
	to := redirections{ranges: slotRanges(&routes)}
	if !left {
		to.cutOff = status.Nodes[status.Self].ID
	}
	d.Refusal = func(s *frontend.Session, spec *command.Spec, args [][]byte, quorum ring.Quorum) string {
		switch {
		case left && (spec.Pushes || spec.Publishes()):
			return command.ErrorText(cluster.ErrRemoved)
		case s.Persona == frontend.Cluster && len(d.Nodes) > 0 && !reachesEnough(h, &status, quorum):
			return to.moved(h, s, spec, args)
		}
		return ""
	}
	return d
}
