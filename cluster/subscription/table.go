package subscription

// Kind is what a topic is.
type Kind uint8

const (
	// Channel is a name that messages are published under.
	Channel Kind = iota
	// Pattern stands for all channels that match it.
	Pattern
	// Shard is a channel of sharded publish and subscribe, which patterns do not match.
	Shard

	kinds
)

// Table leads from topics to their subscribers. The zero Table is empty. Methods that change nothing may run at once.
type Table struct {
	topics   [kinds]map[string]*Topic
	patterns patterns[*Topic]
}

// Topic is a channel or a pattern that somebody is subscribed to.
type Topic struct {
	Kind Kind
	Name string
	// Subscribers are in no order. They belong to the table.
	Subscribers []*Subscriber
}

// Subscriber wants messages. The zero Subscriber wants none.
type Subscriber struct {
	// To is the owner's.
	To any

	places [kinds]places
}

// Count is the number of topics of a kind that the subscriber has.
func (s *Subscriber) Count(k Kind) int { return len(s.places[k].list) }

// Names are the topics of a kind that the subscriber has, in no order. Others may come and go meanwhile: where the subscriber stands among them is not
// looked at.
func (s *Subscriber) Names(k Kind) []string {
	list := s.places[k].list
	names := make([]string, 0, len(list))
	for i := range list {
		names = append(names, list[i].topic.Name)
	}
	return names
}

// Subscribe adds a subscription. added is false when it was there already; first says that nobody had the topic.
func (t *Table) Subscribe(s *Subscriber, k Kind, name string) (added, first bool) {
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
	} else if s.places[k].find(topic) >= 0 {
		return false, false
	}
	s.places[k].add(topic, len(topic.Subscribers))
	topic.Subscribers = append(topic.Subscribers, s)
	return true, first
}

// Unsubscribe removes a subscription. removed is false when there was none; last says that nobody has the topic any more.
func (t *Table) Unsubscribe(s *Subscriber, k Kind, name string) (removed, last bool) {
	topic := t.topics[k][name]
	if topic == nil {
		return false, false
	}
	i := s.places[k].find(topic)
	if i < 0 {
		return false, false
	}
	at := s.places[k].remove(i)
	end := len(topic.Subscribers) - 1
	if moved := topic.Subscribers[end]; at < end {
		topic.Subscribers[at] = moved
		moved.places[k].move(topic, at)
	}
	topic.Subscribers[end] = nil
	topic.Subscribers = topic.Subscribers[:end]
	switch {
	case end == 0:
		delete(t.topics[k], name)
		if k == Pattern {
			t.patterns.remove(name, topic)
		}
	case cap(topic.Subscribers) > 4*end+8: // most are gone
		topic.Subscribers = append(make([]*Subscriber, 0, 2*end), topic.Subscribers...)
	}
	return true, end == 0
}

// Topic is a topic that somebody has, nil when nobody does.
func (t *Table) Topic(k Kind, name []byte) *Topic { return t.topics[k][string(name)] }

// Len is the number of topics of a kind that somebody has.
func (t *Table) Len(k Kind) int { return len(t.topics[k]) }

// Each calls f with every topic of a kind, in no order.
func (t *Table) Each(k Kind, f func(*Topic)) {
	for _, topic := range t.topics[k] {
		f(topic)
	}
}

// Wanted calls f with every topic that a message is for: the channel, which is of the kind Channel or Shard, and the patterns that it matches.
func (t *Table) Wanted(k Kind, channel []byte, f func(*Topic)) {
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
