package cli

import (
	"cmp"
	"errors"
	"slices"

	"github.com/gomodule/redigo/redis"
)

// hasKeys reports whether any database of the cluster has a key. INFO cannot tell, since it hides a failure to count.
func (r *restorer) hasKeys() (bool, error) {
	node, err := r.connectForCount()
	if err != nil {
		return false, err
	}
	defer node.close()
	// A sloppy count takes the slots without a reachable replica for empty.
	if _, err := node.do("QUORUM", "STRICT"); err != nil && !unknown(err) {
		return false, err
	}
	for db := range maxDatabases {
		if exists, err := node.selectDB(db); !exists {
			return false, err
		}
		if keys, err := redis.Int64(node.doSlow("DBSIZE")); err != nil || keys > 0 {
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
	if self := slices.IndexFunc(r.members, func(m member) bool { return m.Self }); err == nil && self >= 0 {
		return r.connectTo(r.members[self].address())
	}
	return nil, cmp.Or(err, errors.New("the node does not list its client port"))
}
