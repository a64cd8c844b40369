package command

import (
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/internal/glob"
)

// pubsubSpec is PUBSUB. On port it tells of the clients of all nodes, on cluster-port of those of this node: clients of a Redis Cluster put together what
// the nodes answer.
func pubsubSpec() Spec {
	sub := func(name, since, usage, complexity, summary string, run func(*Request)) Spec {
		return Spec{
			Name: name, Arity: -2, Flags: PubSub | Loading | Stale, Group: "pubsub", Since: since, Usage: usage, Complexity: complexity,
			Summary: summary, MayWait: run,
		}
	}
	const active, asked = "O(N) where N is the number of active channels", "O(N) where N is the number of requested channels"
	patterns := sub("numpat", "2.8.0", "", "O(N) where N is the number of patterns", "Returns the number of patterns that clients are subscribed to.", countPatterns)
	patterns.Arity = 2
	return Spec{
		Name: "pubsub", Arity: -2, Group: "pubsub", Since: "2.8.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about subscriptions.",
		Subcommands: []Spec{
			sub("channels", "2.8.0", "[<pattern>]", active, "Returns the channels that clients are subscribed to.", listChannels),
			sub("numsub", "2.8.0", "[<channel> ...]", asked, "Returns the numbers of subscribers of channels.", countSubscribers),
			patterns,
			sub("shardchannels", "7.0.0", "[<pattern>]", active, "Returns the sharded channels that clients are subscribed to.", listChannels),
			sub("shardnumsub", "7.0.0", "[<shardchannel> ...]", asked, "Returns the numbers of subscribers of sharded channels.", countSubscribers),
			HelpSpec("6.2.0", "pubsub", 0),
		},
	}
}

// topics are the topics that clients of the nodes concerned are subscribed to.
func (r *Request) topics(q pubsub.Question) []pubsub.Topic {
	service := r.Handler.Cluster.Channels()
	if r.Scope() == keyspace.Own {
		return service.TopicsHere(q)
	}
	return service.AllTopics(r.Ctx, q)
}

// askedKind is what a subcommand of PUBSUB is about.
func (r *Request) askedKind() subscription.Kind {
	if r.spec.Name == "shardchannels" || r.spec.Name == "shardnumsub" {
		return subscription.Shard
	}
	return subscription.Channel
}

// PUBSUB CHANNELS [pattern], PUBSUB SHARDCHANNELS [pattern]
func listChannels(r *Request) {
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
	topics := r.topics(pubsub.Question{Kind: r.askedKind(), Pattern: pattern})
	r.Reply.Array(len(topics))
	for _, t := range topics {
		r.Reply.BulkString(t.Name)
	}
}

// PUBSUB NUMSUB [channel ...], PUBSUB SHARDNUMSUB [channel ...] → channel, number, channel, number …
func countSubscribers(r *Request) {
	topics := r.topics(pubsub.Question{Kind: r.askedKind(), Names: Texts(r.Args[2:])})
	r.Reply.Array(2 * len(topics))
	for _, t := range topics {
		r.Reply.BulkString(t.Name)
		r.Reply.Int(t.Subscribers)
	}
}

// PUBSUB NUMPAT
func countPatterns(r *Request) {
	r.Reply.Int(int64(len(r.topics(pubsub.Question{Kind: subscription.Pattern, Pattern: "*"}))))
}
