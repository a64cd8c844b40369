package command

import (
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/frontend"
)

// PubsubSpecs are the commands that publish messages and subscribe to them.
func PubsubSpecs() []Spec {
	const flags = PubSub | NoScript | Loading | Stale
	row := func(s Spec) Spec {
		s.Group = "pubsub"
		return s
	}
	// subscribing is a command that is answered by a push for each topic.
	subscribing := func(name, since, of, summary string, arity int, run func(*Request), quick func(*Request) bool) Spec {
		s := row(Spec{Name: name, Arity: arity, Flags: flags, Since: since, Summary: summary, Pushes: true, Quick: quick})
		s.Complexity = "O(N) where N is the number of " + of
		if quick == nil {
			s.Local = run
		} else {
			s.MayWait = run
		}
		return s
	}
	// sharded gives a channel's place as that of a key, for clients to find the node by.
	sharded := func(s Spec, last int) Spec {
		s.FirstKey, s.LastKey, s.Step, s.KeyFlags = 1, last, 1, []KeyFlags{KeyNotKey}
		return s
	}
	publishing := func(name, since, summary string) Spec {
		return row(Spec{
			Name: name, Arity: 3, Flags: PubSub | Loading | Stale | Fast, Since: since, Summary: summary, Quick: publishNow, MayWait: publish,
			Complexity: "O(N) where N is the number of clients that get the message",
		})
	}
	return []Spec{
		subscribing("subscribe", "2.0.0", "channels", "Subscribes to channels.", -2, subscribe, subscribeNow).Taking("<channel> ..."),
		subscribing("psubscribe", "2.0.0", "patterns", "Subscribes to all channels that match patterns.", -2, subscribe, subscribeNow).Taking("<pattern> ..."),
		sharded(subscribing("ssubscribe", "7.0.0", "channels", "Subscribes to sharded channels.", -2, subscribe, subscribeNow).Taking("<shardchannel> ..."), -1),
		subscribing("unsubscribe", "2.0.0", "channels", "Ends subscriptions to some or all channels.", -1, unsubscribe, nil).Taking("[<channel> ...]"),
		subscribing("punsubscribe", "2.0.0", "patterns", "Ends subscriptions to some or all patterns.", -1, unsubscribe, nil).Taking("[<pattern> ...]"),
		sharded(subscribing("sunsubscribe", "7.0.0", "channels", "Ends subscriptions to some or all sharded channels.", -1, unsubscribe, nil).Taking("[<shardchannel> ...]"), -1),
		publishing("publish", "2.0.0", "Publishes a message to the subscribers of a channel, at all nodes.").Taking("<channel> <message>"),
		sharded(publishing("spublish", "7.0.0", "Publishes a message to the subscribers of a sharded channel.").Taking("<shardchannel> <message>"), 1),
		pubsubSpec(),
	}
}

// topicKinds are what commands are about, by the first letter of their names.
var topicKinds = map[byte]subscription.Kind{'p': subscription.Pattern, 's': subscription.Shard}

// topicKind is the kind of topic that SUBSCRIBE, UNSUBSCRIBE, PUBLISH and their variants are about.
func (r *Request) topicKind() subscription.Kind {
	switch r.spec.Name {
	case "subscribe", "unsubscribe", "publish":
		return subscription.Channel
	default:
		return topicKinds[r.spec.Name[0]]
	}
}

// subscriber is what is kept of a client's subscriptions.
func subscriber(s *frontend.Session) *subscription.Subscriber {
	c, ok := s.Subscriber.(*subscription.Subscriber)
	if !ok {
		c = &subscription.Subscriber{To: s}
		s.Update(func() { s.Subscriber = c })
	}
	return c
}

// countSubscriptions notes how many a client has. It returns the number that is told for a kind of topic: of channels and patterns, or of sharded channels.
func countSubscriptions(s *frontend.Session, k subscription.Kind) int64 {
	c := subscriber(s)
	channels, patterns, shards := c.Count(subscription.Channel), c.Count(subscription.Pattern), c.Count(subscription.Shard)
	s.Subscribed(channels, patterns, shards)
	if k == subscription.Shard {
		return int64(shards)
	}
	return int64(channels + patterns)
}

// confirmTopic tells the client of a subscription that has begun or ended. A nil topic stands for none.
func (r *Request) confirmTopic(topic []byte, count int64) {
	r.Reply.Push(3)
	r.Reply.BulkString(r.spec.Name)
	if topic == nil {
		r.Reply.Null()
	} else {
		r.Reply.Bulk(topic)
	}
	r.Reply.Int(count)
}

// subscribeNow is SUBSCRIBE channel [channel ...], PSUBSCRIBE pattern [pattern ...] and SSUBSCRIBE channel [channel ...]. It has to wait when nodes publish
// that do not know of the subscriptions yet: they might not send what is published next.
func subscribeNow(r *Request) bool {
	if err := r.checkPatterns(); err != nil {
		r.FailErr(err)
		return true
	}
	service, k, c := r.Handler.Cluster.Channels(), r.topicKind(), subscriber(r.Session)
	r.Session.TakePushes() // what comes from here on goes behind the replies
	counts := make([]int64, 0, len(r.Args)-1)
	for _, topic := range r.Args[1:] {
		service.Subscribe(c, k, string(topic))
		counts = append(counts, countSubscriptions(r.Session, k))
	}
	if r.rest = counts; !service.Known(nil) {
		return false
	}
	confirmSubscriptions(r)
	return true
}

// checkPatterns refuses a PSUBSCRIBE with a pattern that would slow publishers down.
func (r *Request) checkPatterns() error {
	if r.topicKind() != subscription.Pattern {
		return nil
	}
	for _, pattern := range r.Args[1:] {
		if err := glob.Check(string(pattern)); err != nil {
			return err
		}
	}
	return nil
}

// subscribe waits for what subscribeNow has found to wait for.
func subscribe(r *Request) {
	if r.rest == nil && subscribeNow(r) {
		return
	}
	known := make(chan struct{})
	if !r.Handler.Cluster.Channels().Known(func() { close(known) }) {
		<-known
	}
	confirmSubscriptions(r)
}

func confirmSubscriptions(r *Request) {
	for i, count := range r.rest.([]int64) {
		r.confirmTopic(r.Args[1+i], count)
	}
}

// unsubscribe is UNSUBSCRIBE [channel ...], PUNSUBSCRIBE [pattern ...] and SUNSUBSCRIBE [channel ...]. Without arguments all subscriptions of the kind end. No
// message comes behind the reply.
func unsubscribe(r *Request) {
	k, c := r.topicKind(), subscriber(r.Session)
	topics := r.Args[1:]
	if len(topics) == 0 {
		for _, name := range c.Names(k) {
			topics = append(topics, []byte(name))
		}
	}
	for _, topic := range topics {
		r.Handler.Cluster.Channels().Unsubscribe(c, k, string(topic))
		r.Session.TakePushes()
		r.confirmTopic(topic, countSubscriptions(r.Session, k))
	}
	if len(topics) == 0 {
		r.confirmTopic(nil, countSubscriptions(r.Session, k))
	}
}

// unsubscribeAll ends all subscriptions of a client without a word.
func (h *Handler) unsubscribeAll(s *frontend.Session) {
	c, ok := s.Subscriber.(*subscription.Subscriber)
	if !ok {
		return
	}
	for _, k := range []subscription.Kind{subscription.Channel, subscription.Pattern, subscription.Shard} {
		for _, name := range c.Names(k) {
			h.Cluster.Channels().Unsubscribe(c, k, name)
		}
	}
	s.Subscribed(0, 0, 0)
}

func (r *Request) message() pubsub.Message {
	return pubsub.Message{Kind: r.topicKind(), Channel: r.Args[1], Payload: r.Args[2]}
}

// publishNow is PUBLISH channel message and SPUBLISH channel message → the number of clients that get it. It has to wait when other nodes have some.
func publishNow(r *Request) bool {
	n, here := r.Handler.Cluster.Channels().PublishHere(r.message())
	if here {
		r.Reply.Int(n)
	}
	return here
}

// publish waits for other nodes to say how many of their clients have got the message.
func publish(r *Request) {
	counted := make(chan int64, 1)
	n, all := r.Handler.Cluster.Channels().Publish(r.message(), func(n int64) { counted <- n })
	if !all {
		n = <-counted
	}
	r.Reply.Int(n)
}
