package pubsub

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Message is something that is published. Kind is that of the channel, interest.Channel or interest.Shard.
type Message struct {
	Kind             subscription.Kind
	Channel, Payload []byte
	// Foreign marks a keyspace event at a node that is not the master of its key: see PublishEvent.
	Foreign bool
}

// Options are the parts of a service.
type Options struct {
	// Deliver gives a message to the subscribers of a topic. It must not wait, nor call the service.
	Deliver func(to *subscription.Topic, m Message)
	// Published is told of each message that a client of this node publishes. It must not wait. It may be nil.
	Published func(m Message)
	// Begin and End enclose deliveries, and are called without a lock. nil: nothing is to be done.
	Begin, End func()
	// Call sends a request to another node, as transport.CallParts does.
	Call func(id ring.NodeID, kind uint8, payload [][]byte, timeout time.Duration, done func(transport.Reply))
	// Patience is how long to wait for a node to say how many clients have got a message.
	Patience func(id ring.NodeID) time.Duration
	// Self is this node. KnowsForeign reports whether the version of another understands Message.Foreign.
	Self         ring.NodeID
	KnowsForeign func(id ring.NodeID) bool
	// Now is for durations. nil: time.Now.
	Now    func() time.Time
	Logger *slog.Logger
}

// Service is the publishing and the subscribing of one node. Its methods may be called from any goroutine.
type Service struct {
	o     Options
	peers atomic.Pointer[[]*peer] // those that can be reached, replaced as a whole

	mu        sync.RWMutex // guards the two below. It is held while messages are delivered.
	table     subscription.Table
	followers followers
}

// New returns a service of its parts.
func New(o Options) *Service {
	if o.Begin == nil || o.End == nil {
		o.Begin, o.End = func() {}, func() {}
	}
	if o.Published == nil {
		o.Published = func(Message) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Service{o: o}
	s.peers.Store(&[]*peer{})
	s.followers = followers{s: s, run: rand.Uint64() | 1, last: 1, all: map[ring.NodeID]*follower{}}
	return s
}

// Up says that a node can be reached that understands this package's requests. Of one node Up and Down alternate.
func (s *Service) Up(id ring.NodeID) { s.change(id, &peer{s: s, id: id}) }

// Down says that a node cannot be reached any more.
func (s *Service) Down(id ring.NodeID) { s.change(id, nil) }

func (s *Service) change(id ring.NodeID, to *peer) {
	for {
		before := s.peers.Load()
		after := slices.DeleteFunc(slices.Clone(*before), func(p *peer) bool { return p.id == id })
		if to != nil {
			after = append(after, to)
		}
		if s.peers.CompareAndSwap(before, &after) {
			return
		}
	}
}

// Subscribe subscribes a client to a topic. It reports false when it was already.
func (s *Service) Subscribe(c *subscription.Subscriber, k subscription.Kind, name string) bool {
	s.mu.Lock()
	added, first := s.table.Subscribe(c, k, name)
	if first {
		s.followers.note(subscription.ChangeOf(k, name, false))
	}
	s.unlock()
	return added
}

// Unsubscribe ends a subscription. It reports false when there was none.
func (s *Service) Unsubscribe(c *subscription.Subscriber, k subscription.Kind, name string) bool {
	s.mu.Lock()
	removed, last := s.table.Unsubscribe(c, k, name)
	if last {
		s.followers.note(subscription.ChangeOf(k, name, true))
	}
	s.unlock()
	return removed
}

// TopicsOf are the topics of a kind that a client is subscribed to. Unlike the client's own methods it may be asked by anybody.
func (s *Service) TopicsOf(c *subscription.Subscriber, k subscription.Kind) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return c.Names(k)
}

// unlock ends a change of the table, and tells followers of it.
func (s *Service) unlock() {
	answers := s.followers.due()
	s.mu.Unlock()
	for _, a := range answers {
		a()
	}
}

// Known reports whether all nodes that publish know what was subscribed to before the call. Otherwise done, if not nil, is called once, later, when they do.
func (s *Service) Known(done func()) bool {
	s.mu.Lock()
	known := mutant.SubscribesEarly || s.followers.know(done)
	s.unlock()
	return known
}

// Publish delivers a message to all subscribers. It returns how many have got it, and true; or false, and then done is called once, later, with
// their number. nil: nobody wants to know it. The message may change when Publish returns.
func (s *Service) Publish(m Message, done func(receivers int64)) (receivers int64, all bool) {
	s.o.Published(m)
	receivers = s.deliver(m)
	peers := *s.peers.Load()
	if len(peers) == 0 {
		return receivers, true
	}
	var p *publication
	for _, peer := range peers {
		if !peer.wants(m.Kind, m.Channel) {
			continue
		}
		if p == nil {
			p = newPublication(m, receivers, done)
		}
		p.open.Add(1)
		peer.post(p)
	}
	if p == nil {
		return receivers, true
	}
	if p.open.Add(-1) == 0 {
		return p.receivers.Load(), true
	}
	return 0, false
}

// PublishHere is Publish for a message that only clients of this node want. When others may want it nothing is done, and here is false.
func (s *Service) PublishHere(m Message) (receivers int64, here bool) {
	for _, p := range *s.peers.Load() {
		if p.wants(m.Kind, m.Channel) {
			return 0, false
		}
	}
	s.o.Published(m)
	return s.deliver(m), true
}

// deliver delivers a message to the subscribers of this node.
func (s *Service) deliver(m Message) (receivers int64) {
	s.o.Begin()
	defer s.o.End()
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.deliverLocked(m)
}

// deliverAll is deliver for what another node has sent.
func (s *Service) deliverAll(messages []Message) []int64 {
	receivers := make([]int64, len(messages))
	s.o.Begin()
	defer s.o.End()
	s.mu.RLock()
	defer s.mu.RUnlock()
	for i, m := range messages {
		receivers[i] = s.deliverLocked(m)
	}
	return receivers
}

func (s *Service) deliverLocked(m Message) (receivers int64) {
	s.table.Wanted(m.Kind, m.Channel, func(topic *subscription.Topic) {
		receivers += int64(len(topic.Subscribers))
		s.o.Deliver(topic, m)
	})
	return receivers
}

// Topics are the numbers of topics that clients of this node are subscribed to, by their kind.
func (s *Service) Topics(k subscription.Kind) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.table.Len(k)
}

// publication is a message on its way to other nodes.
type publication struct {
	record    []byte
	done      func(int64)
	open      atomic.Int32 // the nodes that have yet to answer, and one while the message is being posted
	receivers atomic.Int64
}

func newPublication(m Message, receivers int64, done func(int64)) *publication {
	p := &publication{record: appendMessage(nil, m), done: done}
	p.open.Store(1)
	p.receivers.Store(receivers)
	return p
}

// answered takes the answer of a node.
func (p *publication) answered(receivers int64) {
	p.receivers.Add(receivers)
	if p.open.Add(-1) == 0 && p.done != nil {
		p.done(p.receivers.Load())
	}
}
