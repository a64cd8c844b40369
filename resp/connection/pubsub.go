package connection

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// PubsubSpecs returns the specs of the pub/sub commands.
func PubsubSpecs() []command.Spec {
	const flags = command.PubSub | command.NoScript | command.Loading | command.Stale
	row := func(s command.Spec) command.Spec {
		s.Group = "pubsub"
		return s
	}
	// subscribing builds the spec of a command that replies with one push per topic.
	subscribing := func(
		name, since, of, summary string, arity int, run func(*command.Request), quick func(*command.Request) bool,
	) command.Spec {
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
	// sharded declares channels as key positions, so that cluster clients can route by them.
	sharded := func(s command.Spec, last int) command.Spec {
		s.FirstKey, s.LastKey, s.KeyStep, s.KeyFlags = 1, last, 1, []command.KeyFlags{command.KeyNotKey}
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
			-2, subscribe, subscribeNow).WithUsage("<channel> ..."),
		subscribing("psubscribe", "2.0.0", "patterns", "Subscribes to all channels that match patterns.",
			-2, subscribe, subscribeNow).WithUsage("<pattern> ..."),
		sharded(subscribing("ssubscribe", "7.0.0", "channels", "Subscribes to sharded channels.",
			-2, subscribe, subscribeNow).WithUsage("<shardchannel> ..."), -1),
		subscribing("unsubscribe", "2.0.0", "channels", "Ends subscriptions to some or all channels.",
			-1, unsubscribe, nil).WithUsage("[<channel> ...]"),
		subscribing("punsubscribe", "2.0.0", "patterns", "Ends subscriptions to some or all patterns.",
			-1, unsubscribe, nil).WithUsage("[<pattern> ...]"),
		sharded(subscribing("sunsubscribe", "7.0.0", "channels", "Ends subscriptions to some or all sharded channels.",
			-1, unsubscribe, nil).WithUsage("[<shardchannel> ...]"), -1),
		publishing("publish", "2.0.0", "Publishes a message to the subscribers of a channel, at all nodes.").
			WithUsage("<channel> <message>"),
		sharded(publishing("spublish", "7.0.0", "Publishes a message to the subscribers of a sharded channel.").
			WithUsage("<shardchannel> <message>"), 1),
		pubsubSpec(),
	}
}

// topicKinds maps the first letter of a command's name to the kind of topic it acts on.
var topicKinds = map[byte]pubsub.Kind{'p': pubsub.Pattern, 's': pubsub.Shard}

// topicKind returns the kind of topic that SUBSCRIBE, UNSUBSCRIBE, PUBLISH or a variant acts on.
func topicKind(r *command.Request) pubsub.Kind {
	switch r.Spec().Name {
	case "subscribe", "unsubscribe", "publish":
		return pubsub.Channel
	default:
		return topicKinds[r.Spec().Name[0]]
	}
}

// subscriber returns a client's subscription state, creating it if needed.
func subscriber(s *frontend.Session) *pubsub.Subscriber {
	c, ok := s.Subscriber.(*pubsub.Subscriber)
	if !ok {
		c = &pubsub.Subscriber{To: s}
		s.Update(func() { s.Subscriber = c })
	}
	return c
}

// countSubscriptions records a client's subscription counts in its session. It returns the count that replies report
// for kind k: channels plus patterns, or sharded channels.
func countSubscriptions(s *frontend.Session, k pubsub.Kind) int64 {
	c := subscriber(s)
	channels, patterns, shards := c.Count(pubsub.Channel), c.Count(pubsub.Pattern),
		c.Count(pubsub.Shard)
	s.SetSubscriptions(channels, patterns, shards)
	if k == pubsub.Shard {
		return int64(shards)
	}
	return int64(channels + patterns)
}

// confirmTopic writes the confirmation of a subscribe or unsubscribe. A nil topic is written as null.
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

// subscribeNow implements SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE within a region. The pipeline holds back its replies
// until the subscriptions have reached all publishing nodes, since those might not forward the next message.
func subscribeNow(r *command.Request) bool {
	if slices.ContainsFunc(r.Args[1:], r.Handler.Cluster.Regions().LivesElsewhere) {
		return false
	}
	addSubscriptions(r)
	return true
}

// subscribe is subscribeNow for any region, and waits itself.
func subscribe(r *command.Request) {
	if added := addSubscriptions(r); added {
		r.Handler.Cluster.Channels().AwaitPropagation()
		r.Handler.Cluster.Regions().AwaitSubscriptions(r.Args[1:])
	}
}

// addSubscriptions subscribes on this node, and replies.
func addSubscriptions(r *command.Request) (added bool) {
	if err := checkPatterns(r); err != nil {
		r.FailErr(err)
		return false
	}
	service, k, c := r.Handler.Cluster.Channels(), topicKind(r), subscriber(r.Session)
	r.Session.TakePushes() // messages that arrive from here on follow the replies
	for _, topic := range r.Args[1:] {
		service.Subscribe(c, k, string(topic))
		confirmTopic(r, topic, countSubscriptions(r.Session, k))
	}
	return true
}

// checkPatterns refuses a PSUBSCRIBE with a pattern that would slow publishers down.
func checkPatterns(r *command.Request) error {
	if topicKind(r) != pubsub.Pattern {
		return nil
	}
	for _, pattern := range r.Args[1:] {
		if err := glob.Check(string(pattern)); err != nil {
			return err
		}
	}
	return nil
}

// unsubscribe implements UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE. Without arguments it ends all subscriptions of the
// kind. No message for a topic is delivered after its confirmation.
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

// unsubscribeAll ends all of a client's subscriptions without sending confirmations.
func (h *Sessions) unsubscribeAll(s *frontend.Session) {
	c, ok := s.Subscriber.(*pubsub.Subscriber)
	if !ok {
		return
	}
	h.Cluster.Channels().UnsubscribeAll(c)
	s.SetSubscriptions(0, 0, 0)
}

// publishNow implements PUBLISH and SPUBLISH, which reply with the number of receivers. It returns false if other nodes
// have subscribers, or the command is to be forwarded.
func publishNow(r *command.Request) bool {
	if r.Handler.Cluster.Regions().LivesElsewhere(r.Args[1]) {
		return false
	}
	n, here := r.Handler.Cluster.Channels().PublishLocal(r.Spec().Message(r.Args))
	if here {
		r.Reply.Int(n)
	}
	return here
}

// publish is the slow path of publishNow: it waits for the receiver counts of other nodes.
func publish(r *command.Request) {
	if r.Handler.Cluster.Regions().LivesElsewhere(r.Args[1]) {
		r.FailErr(region.ErrChannel)
		return
	}
	counted := make(chan int64, 1)
	n, all := r.Handler.Cluster.Channels().Publish(r.Spec().Message(r.Args), func(n int64) { counted <- n })
	if !all {
		n = <-counted
	}
	r.Reply.Int(n)
}

// inSubscribeMode reports whether the client uses RESP2 and has subscriptions.
func inSubscribeMode(r *command.Request) bool {
	return r.Session.Out.Proto == 2 && r.Session.Subscriptions() > 0
}

// pongSubscriber replies to PING from a client in subscribe mode.
func pongSubscriber(r *command.Request, message []byte) {
	r.Reply.Array(2)
	r.Reply.BulkString("pong")
	r.Reply.Bulk(message)
}
