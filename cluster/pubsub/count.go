package pubsub

import "github.com/kindredkv/kindred/cluster/subscription"

// Receivers is about how many clients would get a message: those of this node, and one for each other node that has some.
func (s *Service) Receivers(m Message) (n int64) {
	for _, p := range *s.peers.Load() {
		if p.wants(m.Kind, m.Channel) {
			n++
		}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.table.Wanted(m.Kind, m.Channel, func(topic *subscription.Topic) { n += int64(len(topic.Subscribers)) })
	return n
}
