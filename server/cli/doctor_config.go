package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// equalDirectives should have the same value on all nodes. docs/configuration.md lists them too.
var equalDirectives = []string{
	"replicas", "vnodes", "region", "databases", "proto-max-bulk-len", "conflict-policy", "conflict-reply",
	"max-siblings", "ordered-writes", "auto-remove", "auto-remove-after", "sentinel-master-name",
	"read-quorum", "write-quorum", "max-clock-drift",
}

// directives returns the node's configuration, or nil if CONFIG is renamed or forbidden to the user.
func (c *client) directives() (map[string]string, error) {
	all, err := redis.StringMap(c.do("CONFIG", "GET", "*"))
	if errors.As(err, new(redis.Error)) {
		return nil, nil
	}
	return all, err
}

// isMismatch reports whether a node's readiness says that it has other replicas or vnodes than its peers.
func isMismatch(readiness string) bool { return strings.HasPrefix(readiness, "replicas and vnodes") }

func checkDirectives(c *checkup) []finding {
	out := c.each(func(p *nodeFacts) (string, string) {
		if !isMismatch(p.info["readiness"]) {
			return "", ""
		}
		return p.info["readiness"], "restart it with its previous values, or all other nodes with the new ones"
	})
	out = append(out, c.each(func(p *nodeFacts) (string, string) {
		if p.number("other_secret_set") == 0 {
			return "", ""
		}
		return "other-secret is set, so whoever knows it is accepted as a node",
			"once all nodes have the new secret, remove other-secret and restart them one at a time"
	})...)
	for _, name := range equalDirectives {
		nodes := map[string][]string{} // by value
		for i := range c.nodes {
			if value, known := c.nodes[i].config[name]; known {
				nodes[value] = append(nodes[value], short(c.nodes[i].ID))
			}
		}
		if len(nodes) < 2 {
			continue
		}
		var values []string
		for value, ids := range nodes {
			values = append(values, fmt.Sprintf("%q on %s", value, strings.Join(ids, ", ")))
		}
		slices.Sort(values)
		out = append(out, finding{
			What: name + " differs between nodes: " + strings.Join(values, "; "),
			Do:   "set it to the same value on all nodes; CONFIG SET changes only one",
		})
	}
	return out
}

func checkStores(c *checkup) []finding {
	if c.largest("aof_enabled") == 0 {
		return nil
	}
	return c.each(func(p *nodeFacts) (string, string) {
		if p.info["aof_enabled"] != "0" {
			return "", ""
		}
		return "it is in memory while other nodes are on disk, so a key that it evicts is deleted there too",
			"restart it with a dir, or give it room for all its data"
	})
}

func checkDatabases(c *checkup) []finding {
	return c.each(func(p *nodeFacts) (string, string) {
		keys := p.number("hidden_keys")
		if keys == 0 {
			return "", ""
		}
		what := "it has " + plural(int(keys), "key") + " in databases that its clients cannot select"
		return what, fmt.Sprintf("restart it with databases %d or more", c.largest("databases_needed"))
	})
}
