package server

// hiddenKeys returns how many keys this node has in databases that its clients cannot select, and the lowest value of
// the directive databases that shows all its keys.
func (n *Node) hiddenKeys() (keys int64, needed int) {
	total, mapping, configured := n.store.Total(nil), n.cluster.Databases(), n.settings.Load().Databases
	for db := range 256 {
		live := total.Counts(mapping.Stored(uint8(db))).Live
		if live > 0 {
			needed = db + 1
		}
		if db >= configured {
			keys += live
		}
	}
	return keys, needed
}

// warnOfHiddenKeys warns if databases was lowered below a database that has keys.
func (n *Node) warnOfHiddenKeys() {
	if keys, needed := n.hiddenKeys(); keys > 0 {
		n.log.Warn("this node has keys in databases that its clients cannot select, and that SAVE omits. "+
			"Raise the directive databases to reach them",
			"keys", keys, "databases", n.settings.Load().Databases, "needed", needed)
	}
}
