package archive

import "slices"

// Origin identifies the cluster that a backup was taken from.
type Origin struct {
	// Cluster is its cluster-name, empty if unknown.
	Cluster string
	// ID is its cluster id, empty if unknown.
	ID string
	// Members are the ids of its nodes.
	Members []string
}

// Origin returns the cluster that the backup was taken from.
func (m *Manifest) Origin() Origin {
	return Origin{m.Cluster, m.ClusterID, slices.Concat(m.Nodes, m.Members)}
}

// Same reports whether two origins are the same cluster. The name is not enough, since most clusters have the default
// one. Nor are node ids, since a cluster can be started from copies of another's directories, and in-memory nodes
// keep their ids when all restart empty.
func (o Origin) Same(other Origin) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	if differ(o.Cluster, other.Cluster) || differ(o.ID, other.ID) {
		return false
	}
	return slices.ContainsFunc(o.Members, func(id string) bool { return slices.Contains(other.Members, id) })
}

// Series is the backups of one cluster, oldest first. It is never empty.
type Series []*Manifest

// Latest returns the newest backup.
func (s Series) Latest() *Manifest { return s[len(s)-1] }

// Group sorts backups, which are given oldest first, by cluster. A backup continues the series whose latest backup is
// of its cluster, so a series outlives the nodes that it began with, and it continues those that it has adopted.
func Group(all []*Manifest) []Series {
	var groups []Series
	for _, m := range all {
		var joined Series
		var others []Series
		for _, s := range groups {
			if s.Latest().Origin().Same(m.Origin()) || slices.Contains(m.Adopts, s.Latest().Name) {
				joined = append(joined, s...)
			} else {
				others = append(others, s)
			}
		}
		slices.SortFunc(joined, byAge)
		groups = append(others, append(joined, m))
	}
	return groups
}

// Find returns the series of a cluster, nil if there is none.
func Find(groups []Series, o Origin) Series {
	for _, s := range slices.Backward(groups) {
		if s.Latest().Origin().Same(o) {
			return s
		}
	}
	return nil
}

// expendable returns the backups to delete when the newest keep are retained. It always spares current, regardless of
// timestamps, and the newest complete backup.
func (s Series) expendable(current string, keep int) []*Manifest {
	var complete *Manifest
	for _, m := range s {
		if !m.Incomplete {
			complete = m
		}
	}
	old := slices.Clone(s[:max(0, len(s)-max(1, keep))])
	return slices.DeleteFunc(old, func(m *Manifest) bool { return m == complete || m.Name == current })
}
