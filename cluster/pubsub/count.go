package pubsub

// Receivers estimates how many clients would receive a message: this node's subscribers, plus one for each other node
// that may have any.
func (s *Service) Receivers(m Message) (n int64) {
	for _, p := range *s.peers.Load() {
		if p.connected() && p.wants(m.Kind, m.Channel) {
			n++
		}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.table.Wanted(m.Kind, m.Channel, func(topic *Topic) { n += int64(len(topic.Subscribers)) })
	return n
}
