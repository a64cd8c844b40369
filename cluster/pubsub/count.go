package pubsub

import "time"

// Receivers estimates how many clients would receive a message: this node's subscribers, plus one for each other node
// that may have any. It is not known while a node's subscriptions are being requested for the first time.
func (s *Service) Receivers(m Message) (n int64, known bool) {
	known = true
	for _, p := range *s.peers.Load() {
		if p.connected() && p.wants(m.Kind, m.Channel) {
			n++
			known = known && p.awaited() == nil
		}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.table.Wanted(m.Kind, m.Channel, func(topic *Topic) { n += int64(len(topic.Subscribers)) })
	return n, known
}

// AwaitSubscriptions waits for those requests, as long as PUBLISH waits for a node's count.
func (s *Service) AwaitSubscriptions() {
	for _, p := range *s.peers.Load() {
		if answered := p.awaited(); answered != nil {
			select {
			case <-answered:
			case <-time.After(s.o.Timeout(p.id)):
			}
		}
	}
}

// awaited returns a channel that is closed with the node's first response, or nil if there is none to wait for.
func (p *peer) awaited() <-chan struct{} {
	if p.s.o.Slow != nil && p.s.o.Slow(p.id) {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.first
}
