package pubsub

import (
	"github.com/kindredkv/kindred/cluster/ring"
)

// PublishEvent publishes a keyspace event of a key whose slot has a master. All other nodes deliver it as Foreign, so
// that a cluster client, which subscribes at every master, gets it once. The publisher decides who the master is:
// nodes may disagree about that for a moment.
func (s *Service) PublishEvent(m Message, master ring.NodeID) {
	at := func(foreign bool) Message {
		m.Foreign = foreign
		return m
	}
	s.deliver(at(master != s.o.Self))
	for _, peer := range *s.peers.Load() {
		if peer.wants(m.Kind, m.Channel) {
			peer.post(newPublication(at(master != peer.id && peer.KnowsForeign), 0, nil))
		}
	}
}

// EachWanted calls f with each topic of this node that matches a channel. f must not block or call the service.
func (s *Service) EachWanted(channel []byte, f func(*Topic)) {
	s.o.Begin()
	defer s.o.End()
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.table.Wanted(Channel, channel, f)
}
