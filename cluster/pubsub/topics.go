package pubsub

import (
	"context"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/glob"
)

// TopicQuery selects topics that clients subscribe to.
type TopicQuery struct {
	Kind Kind
	// Names lists the topics. If it is nil, the query selects all that match Pattern.
	Names   []string
	Pattern string
}

// TopicCount is a topic with the number of its subscribers.
type TopicCount struct {
	Name        string
	Subscribers int64
}

// LocalTopics returns the selected topics of this node's clients. Every topic in q.Names is included, in order.
func (s *Service) LocalTopics(q TopicQuery) []TopicCount { return s.topics(q) }

// AllTopics is like LocalTopics, summed over all nodes that respond. Pattern matches are in no order.
func (s *Service) AllTopics(ctx context.Context, q TopicQuery) []TopicCount {
	return s.withPeers(ctx, q, s.topics(q))
}

// withPeers adds the topics of the other nodes to all.
func (s *Service) withPeers(ctx context.Context, q TopicQuery, all []TopicCount) []TopicCount {
	peers := *s.peers.Load()
	responses := make(chan []TopicCount, len(peers))
	for _, p := range peers {
		s.o.Call(p.id, KindTopics, [][]byte{appendQuery(nil, q)}, 0, func(r transport.Reply) {
			var topics []TopicCount
			if r.Err == nil && r.Status == statusOK {
				topics, _ = decodeTopics(r.Payload) // a malformed response is ignored
			}
			responses <- topics
		})
	}
	at := make(map[string]int, len(all))
	for i, t := range all {
		at[t.Name] = i
	}
	for range peers {
		select {
		case topics := <-responses:
			for i, t := range topics {
				switch index, known := at[t.Name]; {
				case q.Names != nil && i < len(all):
					all[i].Subscribers += t.Subscribers // a name may be listed twice
				case known:
					all[index].Subscribers += t.Subscribers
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

// AllPatterns returns the number of distinct patterns on all nodes that respond. Only other nodes' are listed.
func (s *Service) AllPatterns(ctx context.Context) int {
	others := s.withPeers(ctx, TopicQuery{Kind: Pattern, Pattern: "*"}, nil)
	s.mu.RLock()
	defer s.mu.RUnlock()
	n := s.table.Len(Pattern)
	for _, t := range others {
		if s.table.Topic(Pattern, []byte(t.Name)) == nil {
			n++
		}
	}
	return n
}

func (s *Service) topics(q TopicQuery) (topics []TopicCount) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if q.Names != nil {
		for _, name := range q.Names {
			t := TopicCount{Name: name}
			if topic := s.table.Topic(q.Kind, []byte(name)); topic != nil {
				t.Subscribers = int64(len(topic.Subscribers))
			}
			topics = append(topics, t)
		}
		return topics
	}
	s.table.Each(q.Kind, func(t *Topic) {
		if glob.Match(q.Pattern, t.Name) {
			topics = append(topics, TopicCount{t.Name, int64(len(t.Subscribers))})
		}
	})
	return topics
}
