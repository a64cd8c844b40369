package pubsub

import "slices"

// This file indexes Pub/Sub subscriptions.
//
// A [topicTable] maps topics to subscribers. A topic is a channel, a pattern, or a sharded channel, which has its own
// namespace. A [topicFilter] summarizes another node's table.
//
// Finding the subscribers of a message costs one map lookup, plus one for each distinct length among the patterns'
// literal prefixes. So 100,000 channels cost a publisher as much as one, and 10,000 patterns with different prefixes
// hardly more.

// Kind is the type of a topic.
type Kind uint8

const (
	// Channel is a name that messages are published under.
	Channel Kind = iota
	// Pattern is a glob pattern over channels.
	Pattern
	// Shard is a channel of sharded publish and subscribe, which patterns do not match.
	Shard

	kinds
)

// topicTable maps topics to their subscribers. The zero topicTable is empty. Read-only methods may run concurrently.
type topicTable struct {
	topics   [kinds]map[string]*Topic
	patterns patterns[*Topic]
}

// Topic is a channel or a pattern that has subscribers.
type Topic struct {
	Kind Kind
	Name string
	// Subscribers are in no order. They belong to the table.
	Subscribers []*Subscriber
	relays      []*Subscriber // those with a Relay
}

// Subscriber is a client's set of subscriptions. The zero Subscriber has none.
type Subscriber struct {
	// To is for the owner's use.
	To any
	// Relay is set instead of To for a subscriber that is not a client, and gets its messages. It must not block or
	// call the service.
	Relay func(*Topic, Message)

	positions [kinds]positions
}

// Count is the number of topics of a kind that the subscriber has.
func (s *Subscriber) Count(k Kind) int { return len(s.positions[k].list) }

// Names returns the subscriber's topics of one kind, in no order. It does not read the subscriber's indexes, so other
// subscribers may come and go concurrently.
func (s *Subscriber) Names(k Kind) []string {
	list := s.positions[k].list
	names := make([]string, 0, len(list))
	for i := range list {
		names = append(names, list[i].topic.Name)
	}
	return names
}

// Subscribe adds a subscription. added is false if it already existed; first is true if the topic is new.
func (t *topicTable) Subscribe(s *Subscriber, k Kind, name string) (added, first bool) {
	topic := t.topics[k][name]
	if topic == nil {
		topic, first = &Topic{Kind: k, Name: name}, true
		if t.topics[k] == nil {
			t.topics[k] = map[string]*Topic{}
		}
		t.topics[k][name] = topic
		if k == Pattern {
			t.patterns.add(name, topic)
		}
	} else if s.positions[k].find(topic) >= 0 {
		return false, false
	}
	s.positions[k].add(topic, len(topic.Subscribers))
	topic.Subscribers = append(topic.Subscribers, s)
	if s.Relay != nil {
		topic.relays = append(topic.relays, s)
	}
	return true, first
}

// Unsubscribe removes a subscription. removed is false if there was none; last is true if the topic has no subscribers
// left.
func (t *topicTable) Unsubscribe(s *Subscriber, k Kind, name string) (removed, last bool) {
	topic := t.topics[k][name]
	if topic == nil {
		return false, false
	}
	i := s.positions[k].find(topic)
	if i < 0 {
		return false, false
	}
	topic.relays = slices.DeleteFunc(topic.relays, func(r *Subscriber) bool { return r == s })
	at := s.positions[k].remove(i)
	end := len(topic.Subscribers) - 1
	if moved := topic.Subscribers[end]; at < end {
		topic.Subscribers[at] = moved
		moved.positions[k].move(topic, at)
	}
	topic.Subscribers[end] = nil
	topic.Subscribers = topic.Subscribers[:end]
	switch {
	case end == 0:
		delete(t.topics[k], name)
		if k == Pattern {
			t.patterns.remove(name, topic)
		}
	case cap(topic.Subscribers) > 4*end+8: // shrink once most have left
		topic.Subscribers = append(make([]*Subscriber, 0, 2*end), topic.Subscribers...)
	}
	return true, end == 0
}

// Topic returns a topic, or nil if it has no subscribers.
func (t *topicTable) Topic(k Kind, name []byte) *Topic { return t.topics[k][string(name)] }

// Len returns the number of topics of one kind.
func (t *topicTable) Len(k Kind) int { return len(t.topics[k]) }

// Each calls f with every topic of a kind, in no order.
func (t *topicTable) Each(k Kind, f func(*Topic)) {
	for _, topic := range t.topics[k] {
		f(topic)
	}
}

// Wanted calls f with every topic that a message matches: its channel, of kind Channel or Shard, and any patterns.
func (t *topicTable) Wanted(k Kind, channel []byte, f func(*Topic)) {
	if topic := t.topics[k][string(channel)]; topic != nil {
		f(topic)
	}
	if k == Channel && len(t.topics[Pattern]) > 0 {
		t.patterns.match(string(channel), func(topic *Topic) bool {
			f(topic)
			return true
		})
	}
}
