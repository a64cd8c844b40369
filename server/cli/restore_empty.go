package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// hasKeys reports whether any database of the cluster has a key. INFO hides a failure to count, so it serves only a
// user who may not count.
func (r *restorer) hasKeys() (bool, error) {
	node, err := r.connectForCount()
	if err != nil {
		return false, err
	}
	defer node.close()
	occupied, err := node.countsKeys()
	if !strings.HasPrefix(replyError(err), "NOPERM") {
		return occupied, err
	}
	info, err := node.info("keyspace")
	for name := range info {
		if strings.HasPrefix(name, "db") {
			return true, nil
		}
	}
	return false, err
}

// countsKeys reports whether DBSIZE finds a key in any database.
func (c *client) countsKeys() (bool, error) {
	// A sloppy count takes the slots without a reachable replica for empty.
	if _, err := c.do("QUORUM", "STRICT"); err != nil && !unknown(err) {
		return false, err
	}
	for db := range maxDatabases {
		if exists, err := c.selectDB(db); !exists {
			return false, err
		}
		if keys, err := redis.Int64(c.doSlow("DBSIZE")); err != nil || keys > 0 {
			return keys > 0, err
		}
	}
	return false, nil
}

// connectForCount connects to the contact node, but not to its cluster-port, which shows only its slots of database 0.
func (r *restorer) connectForCount() (*client, error) {
	node, err := r.connectTo(r.contact.Server)
	if err != nil {
		return nil, err
	}
	info, err := node.info("cluster")
	if err == nil && info["cluster_enabled"] != "1" {
		return node, nil
	}
	node.close()
	if err != nil {
		return nil, err
	}
	const advice = "a cluster port cannot count all keys, so use the client port"
	self := slices.IndexFunc(r.members, func(m member) bool { return m.Self })
	if self < 0 {
		return nil, errors.New(advice)
	}
	if node, err = r.connectTo(r.members[self].address()); err != nil {
		return nil, fmt.Errorf("%w: %s", err, advice)
	}
	return node, nil
}
