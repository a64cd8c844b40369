package pubsub

// What package region needs to subscribe in one cluster for the clients of another.

// ReportTopics calls Options.Subscribed for every topic that has subscribers.
func (s *Service) ReportTopics() {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for k := range kinds {
		s.table.Each(k, func(t *Topic) { s.o.Subscribed(k, t.Name, true) })
	}
}

// DeliverRelayed passes what a Subscriber.Relay has got to this node's clients of that topic. It is not relayed again.
func (s *Service) DeliverRelayed(k Kind, name string, channel, payload []byte) {
	s.o.Begin()
	defer s.o.End()
	s.mu.Lock()
	defer s.mu.Unlock()
	m := Message{Channel: channel, Payload: payload}
	if k == Shard {
		m.Kind = Shard
	}
	if k < kinds && s.table.topics[k][name] != nil {
		s.o.Deliver(s.table.topics[k][name], m)
	}
}
