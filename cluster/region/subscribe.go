package region

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/cluster/pubsub"
)

// A channel whose name has a home lives there, like a key. A node subscribes there for its clients, over one stream to
// each home. subscribe_serve.go has the other end.

// subscriptions are the topics of this node's clients that live in other regions.
type subscriptions struct {
	changed signal

	mu      sync.Mutex // guards the fields below, and those of the streams
	homes   map[topic]string
	streams map[string]*topicStream // by home
}

// topicStream is what a home knows of the subscriptions.
type topicStream struct {
	unsent map[topic]bool // true subscribes, and false unsubscribes
	// The counts of changes. Only one update is unconfirmed at a time, so that sending cannot hide a silent link.
	made, sent, confirmed uint64
	down                  bool
}

// with calls f with the stream to a home, under the lock.
func (all *subscriptions) with(home string, f func(*topicStream)) {
	all.mu.Lock()
	defer all.mu.Unlock()
	f(all.stream(home))
}

func (all *subscriptions) stream(home string) *topicStream {
	if all.streams[home] == nil {
		all.streams[home] = &topicStream{unsent: map[topic]bool{}}
	}
	return all.streams[home]
}

// await waits until the stream to a home meets a condition.
func (all *subscriptions) await(ctx context.Context, home string, holds func(*topicStream) bool) error {
	return all.changed.await(ctx, func() (ok bool) {
		all.with(home, func(ts *topicStream) { ok = holds(ts) })
		return ok
	})
}

func (ts *topicStream) change(t topic, subscribed bool) {
	ts.unsent[t] = subscribed
	ts.made++
}

// linkedHome returns the other region in which a name lives, or "" if there is none or it is not linked.
func (s *Service) linkedHome(name string) string {
	t := s.topology.Load()
	to, _ := t.other(t.rules.of(name).home())
	return to.name
}

// NoteTopic records whether this node has subscribers of a topic. It does not block.
func (s *Service) NoteTopic(kind pubsub.Kind, name string, subscribed bool) {
	if !s.Routes() {
		return
	}
	all, t, home := &s.subscriptions, topic{kind, name}, ""
	if subscribed {
		home = s.linkedHome(name)
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	before := all.homes[t]
	if before == home {
		return
	}
	if before != "" {
		delete(all.homes, t)
		all.stream(before).change(t, false)
	}
	if home != "" {
		all.homes[t] = home
		all.stream(home).change(t, true)
	}
	all.changed.notify()
}

// AwaitSubscriptions waits until the homes of some topics know of this node's subscriptions, or are found unreachable.
func (s *Service) AwaitSubscriptions(names [][]byte) {
	if !s.Linked() {
		return
	}
	made := map[string]uint64{}
	for _, name := range names {
		if home := s.linkedHome(string(name)); home != "" {
			s.subscriptions.with(home, func(ts *topicStream) { made[home] = ts.made })
		}
	}
	for home, count := range made {
		known := func(ts *topicStream) bool { return ts.confirmed >= count || ts.down }
		_ = s.subscriptions.await(s.o.Peers.Context(), home, known) // it fails only when the node stops
	}
}

// placeTopics follows the topology until the node stops.
func (s *Service) placeTopics() {
	started := map[string]bool{}
	for placed := (*topology)(nil); ; {
		if s.changed.await(s.o.Peers.Context(), func() bool { return s.topology.Load() != placed }) != nil {
			return
		}
		placed = s.topology.Load()
		for _, m := range slices.Concat(placed.others, placed.removed) {
			if !started[m.name] {
				started[m.name] = true
				s.o.Peers.Go(func() { s.keepSubscribed(m.name) })
			}
		}
		s.o.Channels.ReportTopics()
	}
}

// keepSubscribed opens the stream to a home whenever it is needed, until the node stops.
func (s *Service) keepSubscribed(home string) {
	ctx, all := s.o.Peers.Context(), &s.subscriptions
	for all.await(ctx, home, func(ts *topicStream) bool { return len(ts.unsent) > 0 }) == nil {
		err := s.subscribeAt(ctx, home)
		if lost := all.restart(home); lost && !errors.Is(err, context.Canceled) {
			s.o.Logger.Warn("subscribers miss the messages of another region", "region", home, "error", err)
		}
		if !s.o.Peers.Sleep(retryPause) {
			return
		}
	}
}

// restart prepares a stream that has ended to begin anew. It reports whether subscribers have just lost it.
func (all *subscriptions) restart(home string) (lost bool) {
	defer all.changed.notify()
	all.with(home, func(ts *topicStream) {
		clear(ts.unsent)
		ts.sent, ts.confirmed = ts.made, ts.made
		for t, at := range all.homes {
			if at == home {
				ts.change(t, true)
			}
		}
		lost, ts.down = !ts.down && len(ts.unsent) > 0, len(ts.unsent) > 0
	})
	return lost
}

// subscribeAt runs the stream to a home until it fails.
func (s *Service) subscribeAt(ctx context.Context, home string) error {
	all := &s.subscriptions
	update := func(ctx context.Context) (r *request, err error) {
		err = all.await(ctx, home, func(ts *topicStream) bool { return len(ts.unsent) > 0 && ts.confirmed == ts.sent })
		all.with(home, func(ts *topicStream) {
			r, ts.unsent, ts.sent = &request{Topics: ts.unsent}, map[topic]bool{}, ts.made
		})
		return r, err
	}
	return s.callHome(ctx, home, []request{{Method: methodSubscribe, next: update}}, func(m *response) error {
		for _, r := range m.Messages {
			s.o.Channels.DeliverRelayed(r.Topic.Kind, r.Topic.Name, r.Channel, r.Payload)
		}
		if m.Subscribed {
			all.with(home, func(ts *topicStream) { ts.confirmed, ts.down = ts.sent, false })
			all.changed.notify()
		}
		return nil
	})
}
