package connection

import (
	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// PubsubSpecs are the commands that publish messages and subscribe to them.
func PubsubSpecs() []command.Spec {
	const flags = command.PubSub | command.NoScript | command.Loading | command.Stale
	row := func(s command.Spec) command.Spec {
		s.Group = "pubsub"
		return s
	}
	// subscribing is a command that is answered by a push for each topic.
	subscribing := func(name, since, of, summary string, arity int, run func(*command.Request), quick func(
		*command.Request,
	) bool) command.Spec {
		s := row(command.Spec{
			Name: name, Arity: arity, Flags: flags, Since: since, Summary: summary, Pushes: true, Quick: quick,
		})
		s.Complexity = "O(N) where N is the number of " + of
		if quick == nil {
			s.Local = run
		} else {
			s.MayWait = run
		}
		return s
	}
	// sharded gives a channel's place as that of a key, for clients to find the node by.
	sharded := func(s command.Spec, last int) command.Spec {
		s.FirstKey, s.LastKey, s.Step, s.KeyFlags = 1, last, 1, []command.KeyFlags{command.KeyNotKey}
		return s
	}
	publishing := func(name, since, summary string) command.Spec {
		return row(command.Spec{
			Name: name, Arity: 3, Flags: command.PubSub | command.Loading | command.Stale | command.Fast, Since: since,
			Summary: summary, Quick: publishNow, MayWait: publish,
			Complexity: "O(N) where N is the number of clients that get the message",
		})
	}
	return []command.Spec{
		subscribing("subscribe", "2.0.0", "channels", "Subscribes to channels.",
			-2, subscribe, subscribeNow).Taking("<channel> ..."),
		subscribing("psubscribe", "2.0.0", "patterns", "Subscribes to all channels that match patterns.",
			-2, subscribe, subscribeNow).Taking("<pattern> ..."),
		sharded(subscribing("ssubscribe", "7.0.0", "channels", "Subscribes to sharded channels.",
			-2, subscribe, subscribeNow).Taking("<shardchannel> ..."), -1),
		subscribing("unsubscribe", "2.0.0", "channels", "Ends subscriptions to some or all channels.",
			-1, unsubscribe, nil).Taking("[<channel> ...]"),
		subscribing("punsubscribe", "2.0.0", "patterns", "Ends subscriptions to some or all patterns.",
			-1, unsubscribe, nil).Taking("[<pattern> ...]"),
		sharded(subscribing("sunsubscribe", "7.0.0", "channels", "Ends subscriptions to some or all sharded channels.",
			-1, unsubscribe, nil).Taking("[<shardchannel> ...]"), -1),
		publishing("publish", "2.0.0", "Publishes a message to the subscribers of a channel, at all nodes.").
			Taking("<channel> <message>"),
		sharded(publishing("spublish", "7.0.0", "Publishes a message to the subscribers of a sharded channel.").
			Taking("<shardchannel> <message>"), 1),
		pubsubSpec(),
	}
}

// topicKinds are what commands are about, by the first letter of their names.
var topicKinds = map[byte]subscription.Kind{'p': subscription.Pattern, 's': subscription.Shard}

// topicKind is the kind of topic that SUBSCRIBE, UNSUBSCRIBE, PUBLISH and their variants are about.
func topicKind(r *command.Request) subscription.Kind {
	switch r.Spec().Name {
	case "subscribe", "unsubscribe", "publish":
		return subscription.Channel
	default:
		return topicKinds[r.Spec().Name[0]]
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

// countSubscriptions notes how many a client has. It returns the number that is told for a kind of topic: of channels
// and patterns, or of sharded channels.
func countSubscriptions(s *frontend.Session, k subscription.Kind) int64 {
	c := subscriber(s)
	channels, patterns, shards := c.Count(subscription.Channel), c.Count(subscription.Pattern),
		c.Count(subscription.Shard)
	s.Subscribed(channels, patterns, shards)
	if k == subscription.Shard {
		return int64(shards)
	}
	return int64(channels + patterns)
}

// confirmTopic tells the client of a subscription that has begun or ended. A nil topic stands for none.
func confirmTopic(r *command.Request, topic []byte, count int64) {
	r.Reply.Push(3)
	r.Reply.BulkString(r.Spec().Name)
	if topic == nil {
		r.Reply.Null()
	} else {
		r.Reply.Bulk(topic)
	}
	r.Reply.Int(count)
}

// subscribeNow is SUBSCRIBE channel [channel ...], PSUBSCRIBE pattern [pattern ...] and SSUBSCRIBE channel [channel
// ...]. It has to wait when nodes publish that do not know of the subscriptions yet: they might not send what is
// published next.
func subscribeNow(r *command.Request) bool {
	if err := checkPatterns(r); err != nil {
		r.FailErr(err)
		return true
	}
	service, k, c := r.Handler.Cluster.Channels(), topicKind(r), subscriber(r.Session)
	r.Session.TakePushes() // what comes from here on goes behind the replies
	counts := make([]int64, 0, len(r.Args)-1)
	for _, topic := range r.Args[1:] {
		service.Subscribe(c, k, string(topic))
		counts = append(counts, countSubscriptions(r.Session, k))
	}
	if r.Pending = counts; !service.Known(nil) {
		return false
	}
	confirmSubscriptions(r)
	return true
}

// checkPatterns refuses a PSUBSCRIBE with a pattern that would slow publishers down.
func checkPatterns(r *command.Request) error {
	if topicKind(r) != subscription.Pattern {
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
func subscribe(r *command.Request) {
	if r.Pending == nil && subscribeNow(r) {
		return
	}
	known := make(chan struct{})
	if !r.Handler.Cluster.Channels().Known(func() { close(known) }) {
		<-known
	}
	confirmSubscriptions(r)
}

func confirmSubscriptions(r *command.Request) {
	for i, count := range r.Pending.([]int64) {
		confirmTopic(r, r.Args[1+i], count)
	}
}

// unsubscribe is UNSUBSCRIBE [channel ...], PUNSUBSCRIBE [pattern ...] and SUNSUBSCRIBE [channel ...]. Without
// arguments all subscriptions of the kind end. No message comes behind the reply.
func unsubscribe(r *command.Request) {
	k, c := topicKind(r), subscriber(r.Session)
	topics := r.Args[1:]
	if len(topics) == 0 {
		for _, name := range c.Names(k) {
			topics = append(topics, []byte(name))
		}
	}
	for _, topic := range topics {
		r.Handler.Cluster.Channels().Unsubscribe(c, k, string(topic))
		r.Session.TakePushes()
		confirmTopic(r, topic, countSubscriptions(r.Session, k))
	}
	if len(topics) == 0 {
		confirmTopic(r, nil, countSubscriptions(r.Session, k))
	}
}

// unsubscribeAll ends all subscriptions of a client without a word.
func (h *Sessions) unsubscribeAll(s *frontend.Session) {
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

// publishNow is PUBLISH channel message and SPUBLISH channel message → the number of clients that get it. It has to
// wait when other nodes have some.
func publishNow(r *command.Request) bool {
	n, here := r.Handler.Cluster.Channels().PublishHere(r.Spec().Message(r.Args))
	if here {
		r.Reply.Int(n)
	}
	return here
}

// publish waits for other nodes to say how many of their clients have got the message.
func publish(r *command.Request) {
	counted := make(chan int64, 1)
	n, all := r.Handler.Cluster.Channels().Publish(r.Spec().Message(r.Args), func(n int64) { counted <- n })
	if !all {
		n = <-counted
	}
	r.Reply.Int(n)
}

// onlySubscribes reports whether the client speaks RESP2 and is subscribed.
func onlySubscribes(r *command.Request) bool {
	return r.Session.Out.Proto == 2 && r.Session.Subscriptions() > 0
}

// pongSubscriber answers PING to such a client.
func pongSubscriber(r *command.Request, message []byte) {
	r.Reply.Array(2)
	r.Reply.BulkString("pong")
	r.Reply.Bulk(message)
}
