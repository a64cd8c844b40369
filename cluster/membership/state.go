package membership

import "github.com/kindredkv/kindred/cluster/ring"

// summary replaces the records in a periodic push/pull. Two nodes send each other their records only if their summaries
// differ, so the size of this state does not grow with the number of records.
type summary struct {
	From ring.NodeID `json:"from"`
	// Sum is a hash of the encoded records.
	Sum uint64 `json:"sum"`
}

// LocalState returns this node's half of a push/pull: all records on a join, otherwise their summary.
func (d *delegate) LocalState(join bool) []byte {
	m := d.m
	m.mu.Lock()
	k := m.known
	m.mu.Unlock()
	e := &encoded{Format: format, Cluster: k.cluster, Summary: &summary{k.own.ID, k.sum}}
	if join {
		e = newEncoded(k.cluster, k.records.List(), k.databases)
	}
	e.Seeds = k.seeds
	return e.bytes()
}

// MergeRemoteState applies the other node's half of a push/pull.
func (d *delegate) MergeRemoteState(b []byte, _ bool) {
	e, err := decode(b)
	if err != nil {
		d.m.options.Logger.Warn("gossip was not understood", "error", err)
		return
	}
	_ = d.m.apply(&e) // NotifyAlive logs another cluster; only the records can show that it is related
	if e.Summary != nil {
		d.m.compare(e.Summary)
	}
}

// compare sends all records to a node whose summary differs. The other node does the same.
func (m *Membership) compare(s *summary) {
	m.mu.Lock()
	same, records := s.Sum == m.known.sum, m.known.encoded
	from, ok := m.alive[s.From]
	m.mu.Unlock()
	if same || !ok {
		return
	}
	if !m.isCreated() {
		return
	}
	if err := m.list.SendReliable(&from, records); err != nil {
		m.options.Logger.Debug("the member records could not be sent", "to", s.From, "error", err)
	}
}
