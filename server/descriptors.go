package server

import (
	"fmt"
	"log/slog"

	"github.com/kindredkv/kindred/server/config"
)

// descriptors is the budget of file descriptors. Clients get the remainder, because a node that runs out of descriptors
// for its store or peers cannot serve them anyway.
type descriptors struct {
	store   int // for data files
	web     int // for connections to the HTTP port
	clients int
}

const (
	// The range of the store's budget.
	maxStoreFiles, minStoreFiles = 1000, 64
	// The range of the reserve for peers, gossip, the HTTP port, listeners, logs and files being written.
	maxReserved, minReserved = 512, 64
)

// divide splits a limit of open files into budgets. A limit of 0 means unlimited.
func divide(limit int) descriptors {
	if limit == 0 {
		limit = 1 << 30
	}
	d := descriptors{store: min(maxStoreFiles, max(minStoreFiles, limit/4))}
	others := min(maxReserved, max(minReserved, limit/8))
	d.web = others / 4
	d.clients = max(0, limit-d.store-others)
	return d
}

// fitClients lowers maxclients to fit the open file limit and logs a warning, as Redis does.
func fitClients(c *config.Config, limit int, log *slog.Logger) error {
	available := divide(limit).clients
	switch {
	case available == 0:
		return fmt.Errorf("the limit of open files is %d, which is not enough for a node: raise it, as by ulimit -n "+
			"or LimitNOFILE=", limit)
	case available < c.MaxClients:
		log.Warn("maxclients has been reduced to fit the open file limit: raise it with ulimit -n or LimitNOFILE=",
			"limit", limit, "asked", c.MaxClients, "maxclients", available)
		c.MaxClients = available
	}
	return nil
}

// checkClients rejects a maxclients that does not fit the open file limit.
func checkClients(change config.Change) *config.Fault {
	if available := divide(openFiles()).clients; change.Config.MaxClients > available {
		return &config.Fault{
			Directive: "maxclients", Err: fmt.Errorf("the limit of open files leaves room for %d", available),
		}
	}
	return nil
}
