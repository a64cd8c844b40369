package admin

import (
	"strings"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/connection"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Sentinel clients ask for the master only when they connect. Some then follow +switch-master, and the others stay
// until their connection is closed.

// sentinelUsed is the cluster-wide setting that exists once a client has asked for the master. Other applications do
// not expect +switch-master under PSUBSCRIBE *, nor that their connections are closed.
const sentinelUsed = "sentinel/used"

func usedAsSentinel(h *command.Handler) bool {
	_, used := h.Accounts.Shared.Get(sentinelUsed)
	return used
}

func noteSentinelClient(r *command.Request) {
	if h := r.Handler; !usedAsSentinel(h) && !r.OnClusterPort() {
		_ = h.Accounts.Shared.SetPromptly(sentinelUsed, []byte("yes")) // the next client tries again
	}
}

// publishSwitch sends +switch-master to this node's subscribers, and returns their ids.
func publishSwitch(h *command.Handler, from, to *instance) (told map[uint64]bool) {
	told = map[uint64]bool{}
	for _, name := range h.Settings().MasterNames {
		connection.Of(h).PushHere("+switch-master", usedAsSentinel(h), func(client *frontend.Session) string {
			oldHost, oldPort := sentinelAddress(from, client)
			host, port := sentinelAddress(to, client)
			if host == oldHost && port == oldPort {
				return ""
			}
			told[client.ID] = true
			return strings.Join([]string{name, oldHost, oldPort, host, port}, " ")
		})
	}
	return told
}

// closeClients closes connections as a Sentinel does on a former master.
func closeClients(h *command.Handler, except map[uint64]bool) {
	ids := []uint64{}
	for _, c := range h.Clients.Clients(frontend.Filter{Not: []frontend.Filter{{Type: frontend.ReplicaClient}}}) {
		if c.Persona == frontend.Single && !except[c.ID] {
			ids = append(ids, c.ID)
		}
	}
	h.Clients.Kill(frontend.Filter{IDs: ids}, nil)
}
