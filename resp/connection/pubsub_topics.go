package connection

import (
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
)

// pubsubSpec returns the spec of PUBSUB. On port it covers the clients of all nodes. On cluster-port it covers only
// this node's, because Redis Cluster clients aggregate the replies themselves.
func pubsubSpec() command.Spec {
	sub := func(name, since, usage, complexity, summary string, run func(*command.Request)) command.Spec {
		return command.Spec{
			Name: name, Arity: -2, Flags: command.PubSub | command.Loading | command.Stale, Group: "pubsub",
			Since: since, Usage: usage, Complexity: complexity,
			Summary: summary, MayWait: run,
		}
	}
	const active, asked = "O(N) where N is the number of active channels",
		"O(N) where N is the number of requested channels"
	patterns := sub("numpat", "2.8.0", "", "O(N) where N is the number of patterns on other nodes",
		"Returns the number of patterns that clients are subscribed to.", countPatterns)
	patterns.Arity = 2
	return command.Spec{
		Name: "pubsub", Arity: -2, Group: "pubsub", Since: "2.8.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about subscriptions.",
		Subcommands: []command.Spec{
			sub("channels", "2.8.0", "[<pattern>]", active, "Returns the channels that clients are subscribed to.",
				listChannels),
			sub("numsub", "2.8.0", "[<channel> ...]", asked, "Returns the numbers of subscribers of channels.",
				countSubscribers),
			patterns,
			sub("shardchannels", "7.0.0", "[<pattern>]", active,
				"Returns the sharded channels that clients are subscribed to.", listChannels),
			sub("shardnumsub", "7.0.0", "[<shardchannel> ...]", asked,
				"Returns the numbers of subscribers of sharded channels.", countSubscribers),
			command.HelpSpec("6.2.0", "pubsub", 0),
		},
	}
}

// subscribedTopics returns the topics with subscribers on the nodes in the request's scope.
func subscribedTopics(r *command.Request, q pubsub.TopicQuery) []pubsub.TopicCount {
	service := r.Handler.Cluster.Channels()
	if r.Scope() == keyspace.Own {
		return service.LocalTopics(q)
	}
	return service.AllTopics(r.Ctx, q)
}

// queriedKind returns the kind of topic that a PUBSUB subcommand queries.
func queriedKind(r *command.Request) pubsub.Kind {
	if r.Spec().Name == "shardchannels" || r.Spec().Name == "shardnumsub" {
		return pubsub.Shard
	}
	return pubsub.Channel
}

// PUBSUB CHANNELS [pattern], PUBSUB SHARDCHANNELS [pattern]
func listChannels(r *command.Request) {
	pattern := "*"
	switch len(r.Args) {
	case 2:
	case 3:
		pattern = string(r.Args[2])
	default:
		r.FailSubcommand()
		return
	}
	if err := glob.Check(pattern); err != nil {
		r.FailErr(err)
		return
	}
	topics := subscribedTopics(r, pubsub.TopicQuery{Kind: queriedKind(r), Pattern: pattern})
	r.Reply.Array(len(topics))
	for _, t := range topics {
		r.Reply.BulkString(t.Name)
	}
}

// PUBSUB NUMSUB [channel ...], PUBSUB SHARDNUMSUB [channel ...] → channel, number, channel, number …
func countSubscribers(r *command.Request) {
	topics := subscribedTopics(r, pubsub.TopicQuery{Kind: queriedKind(r), Names: command.Texts(r.Args[2:])})
	r.Reply.Array(2 * len(topics))
	for _, t := range topics {
		r.Reply.BulkString(t.Name)
		r.Reply.Int(t.Subscribers)
	}
}

// PUBSUB NUMPAT
func countPatterns(r *command.Request) {
	service := r.Handler.Cluster.Channels()
	if r.Scope() == keyspace.Own {
		r.Reply.Int(int64(service.Topics(pubsub.Pattern)))
		return
	}
	r.Reply.Int(int64(service.AllPatterns(r.Ctx)))
}
