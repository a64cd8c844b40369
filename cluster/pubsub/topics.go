package pubsub

import (
	"context"

	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/glob"
)

// Question asks for topics that clients are subscribed to.
type Question struct {
	Kind subscription.Kind
	// Names are those that are asked for; nil: all that match Pattern.
	Names   []string
	Pattern string
}

// Topic is a topic with the number of its subscribers.
type Topic struct {
	Name        string
	Subscribers int64
}

// TopicsHere are those topics that clients of this node are subscribed to. Names that are asked for are all there, in their order.
func (s *Service) TopicsHere(q Question) []Topic { return s.topics(q) }

// AllTopics are the same over all nodes that answer, but for the order of those that match a pattern.
func (s *Service) AllTopics(ctx context.Context, q Question) []Topic {
	peers := *s.peers.Load()
	answers := make(chan []Topic, len(peers))
	for _, p := range peers {
		s.o.Call(p.id, KindTopics, [][]byte{appendQuestion(nil, q)}, 0, func(r transport.Reply) {
			var topics []Topic
			if r.Err == nil && r.Status == statusOK {
				topics, _ = decodeTopics(r.Payload) // a node that answers nonsense is left out
			}
			answers <- topics
		})
	}
	all := s.topics(q)
	at := make(map[string]int, len(all))
	for i, t := range all {
		at[t.Name] = i
	}
	for range peers {
		select {
		case topics := <-answers:
			for i, t := range topics {
				switch place, known := at[t.Name]; {
				case q.Names != nil && i < len(all):
					all[i].Subscribers += t.Subscribers // a name may be asked for twice
				case known:
					all[place].Subscribers += t.Subscribers
				default:
					at[t.Name] = len(all)
					all = append(all, t)
				}
			}
		case <-ctx.Done():
			return all
		}
	}
	return all
}

func (s *Service) topics(q Question) (topics []Topic) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if q.Names != nil {
		for _, name := range q.Names {
			t := Topic{Name: name}
			if topic := s.table.Topic(q.Kind, []byte(name)); topic != nil {
				t.Subscribers = int64(len(topic.Subscribers))
			}
			topics = append(topics, t)
		}
		return topics
	}
	s.table.Each(q.Kind, func(t *subscription.Topic) {
		if glob.Match(q.Pattern, t.Name) {
			topics = append(topics, Topic{t.Name, int64(len(t.Subscribers))})
		}
	})
	return topics
}
