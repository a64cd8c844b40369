package region

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/kindredkv/kindred/cluster/pubsub"
)

// maxRelayedBytes bounds the messages that wait for a node of another region. Each has relayedOverhead on top.
const maxRelayedBytes, relayedOverhead = 64 << 20, 100

var errSlowSubscriber = errors.New("messages are published faster than the link carries them")

// relayQueue holds the messages for a node of another region.
type relayQueue struct {
	added signal

	mu       sync.Mutex // guards the fields below
	messages []relayed
	bytes    int
}

// add copies a message into the queue, unless that is full.
func (q *relayQueue) add(to *pubsub.Topic, m pubsub.Message) (added bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes > maxRelayedBytes {
		return false
	}
	q.messages = append(q.messages, relayed{topic{to.Kind, to.Name}, bytes.Clone(m.Channel), bytes.Clone(m.Payload)})
	q.bytes += relayedOverhead + len(to.Name) + len(m.Channel) + len(m.Payload)
	q.added.notify()
	return true
}

// take waits for messages.
func (q *relayQueue) take(ctx context.Context) (messages []relayed, err error) {
	err = q.added.await(ctx, func() bool {
		q.mu.Lock()
		defer q.mu.Unlock()
		messages, q.messages, q.bytes = q.messages, nil, 0
		return len(messages) > 0
	})
	return messages, err
}

// serveSubscribe stands in for the subscribers of a node in another region, until the connection ends.
func (s *Service) serveSubscribe(ctx context.Context, r *request, send func(*response) error) error {
	var updating sync.WaitGroup
	defer updating.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var queue relayQueue
	proxy := &pubsub.Subscriber{Relay: func(to *pubsub.Topic, m pubsub.Message) {
		if t := s.topology.Load(); t.rules.of(string(m.Channel)).home() != t.self.name {
			return // a pattern has matched a channel that stays here
		}
		if added := queue.add(to, m); !added {
			end(errSlowSubscriber)
		}
	}}
	updating.Go(func() {
		defer s.o.Channels.UnsubscribeAll(proxy)
		end(s.updateProxy(ctx, proxy, r, send))
	})
	for {
		messages, err := queue.take(ctx)
		if err = cmp.Or(err, s.admitRegion(r)); err != nil {
			return err
		}
		if err := send(&response{Messages: messages}); err != nil {
			return err
		}
	}
}

// updateProxy applies a stream's updates, and confirms each when all publishing nodes know of it.
func (s *Service) updateProxy(
	ctx context.Context, proxy *pubsub.Subscriber, r *request, send func(*response) error,
) error {
	for {
		update, err := r.next(ctx)
		if err != nil {
			return err
		}
		for t, subscribed := range update.Topics {
			switch {
			case t.Kind > pubsub.Shard:
				return pubsub.ErrMalformed
			case subscribed:
				s.o.Channels.Subscribe(proxy, t.Kind, t.Name)
			default:
				s.o.Channels.Unsubscribe(proxy, t.Kind, t.Name)
			}
		}
		s.o.Channels.AwaitPropagation()
		if err := send(&response{Subscribed: true}); err != nil {
			return err
		}
	}
}
