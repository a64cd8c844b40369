package membership

import (
	"encoding/json"

	"github.com/kindredkv/kindred/cluster/ring"
)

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
	defer m.mu.Unlock()
	if join {
		return m.known.encoded
	}
	b, err := json.Marshal(encoded{
		Format: format, Cluster: m.known.cluster, Summary: &summary{m.known.own.ID, m.known.sum},
	})
	if err != nil {
		panic("membership: " + err.Error())
	}
	return b
}

// MergeRemoteState applies the other node's half of a push/pull.
func (d *delegate) MergeRemoteState(b []byte, _ bool) {
	e, err := decode(b)
	if err != nil {
		d.m.options.Logger.Warn("gossip was not understood", "error", err)
		return
	}
	if err := d.m.apply(&e); err != nil {
		return // another cluster: memberlist has refused the node, unless its metadata is stale
	}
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
