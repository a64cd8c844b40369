package cli

import (
	"fmt"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/server/archive"
)

// originOf identifies the cluster of a node. Its name stays unknown to a user who may not run CONFIG GET.
func originOf(node *client, members []member) archive.Origin {
	o := archive.Origin{Members: memberIDs(members)}
	if config, err := redis.StringMap(node.do("CONFIG", "GET", "cluster-name")); err == nil {
		o.Cluster = config["cluster-name"]
	}
	if info, err := node.info("kindred"); err == nil {
		o.ID = info["cluster_id"]
	}
	return o
}

func memberIDs(members []member) (ids []string) {
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}

// newManifest starts the manifest of a cluster's next backup, and returns the previous one, if any. It rejects a
// location that holds only backups of other clusters.
func (c *BackupCommand) newManifest(all []*archive.Manifest, o archive.Origin) (m, last *archive.Manifest, err error) {
	m = &archive.Manifest{Cluster: o.Cluster, ClusterID: o.ID, Members: o.Members}
	groups := archive.Group(all)
	own := archive.Find(groups, o)
	if own != nil {
		last = own.Latest()
	}
	switch {
	case c.Adopt:
		for _, s := range groups {
			m.Adopts = append(m.Adopts, s.Latest().Name)
		}
	case own == nil && len(groups) > 0:
		return nil, nil, fmt.Errorf("%s holds the backups of another cluster (%s): give each cluster its own folder "+
			"or prefix. If this cluster replaces that one, as after a restore, add --adopt once",
			c.To, describe(groups))
	}
	return m, last, nil
}

// candidates are the backups that a restore chooses from by time: those of one cluster. Where several clusters have
// left backups, they are those of the cluster that is restored to.
func candidates(all []*archive.Manifest, target archive.Origin, where string) (archive.Series, error) {
	groups := archive.Group(all)
	if len(groups) == 1 {
		return groups[0], nil
	}
	target.ID = "" // in-memory nodes that have all restarted want the backups from before
	if own := archive.Find(groups, target); own != nil {
		return own, nil
	}
	return nil, fmt.Errorf("%s holds backups of %d clusters (%s): name a backup with --at",
		where, len(groups), describe(groups))
}

// describe names the latest backup and the cluster of each series.
func describe(groups []archive.Series) string {
	var parts []string
	for _, s := range groups {
		parts = append(parts, s.Latest().Name+" of "+originText(s.Latest().Origin()))
	}
	return strings.Join(parts, ", ")
}

// originText names a cluster by its name and one of its nodes.
func originText(o archive.Origin) string {
	text := plain(o.Cluster)
	if len(o.Members) > 0 {
		text += " with node " + plain(short(o.Members[0]))
	}
	return strings.TrimSpace(text)
}
