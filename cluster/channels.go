package cluster

import (
	"cmp"
	"time"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// Deliveries are the callbacks that deliver published messages to this node's clients: see pubsub.Options.
type Deliveries struct {
	Deliver    func(to *pubsub.Topic, m pubsub.Message)
	Begin, End func()
}

// Channels returns the pub/sub service.
func (n *Node) Channels() *pubsub.Service { return n.channels }

func (n *Node) newChannels(d Deliveries) *pubsub.Service {
	if d.Deliver == nil {
		d.Deliver = func(*pubsub.Topic, pubsub.Message) {}
	}
	return pubsub.New(pubsub.Options{
		Deliver: d.Deliver, Begin: d.Begin, End: d.End, Logger: n.logger, Published: n.logPublished,
		Subscribed: func(k pubsub.Kind, name string, subscribed bool) { n.regions.NoteTopic(k, name, subscribed) },
		Self:       n.peers.Self,
		Slow:       n.peers.IsSlow,
		// A closure, because the transport does not exist yet.
		Call: func(id ring.NodeID, kind uint8, payload [][]byte, timeout time.Duration, done func(transport.Reply)) {
			if kind == pubsub.KindTopics {
				done = n.peers.UnlessUnresponsive(id, done)
			}
			n.peers.CallParts(string(id), kind, 0, payload, timeout, done)
		},
		Timeout: func(id ring.NodeID) time.Duration {
			settings := n.peers.Settings()
			return peers.WriteHedgeFactor * max(settings.HedgeDelay, settings.HedgeAfter(n.peers.Late(string(id))))
		},
	})
}

// channelsLink describes a connected peer.
func (n *Node) channelsLink(id string) pubsub.Link {
	return pubsub.Link{
		Process: n.peers.Process(id), Sequenced: n.peers.Speaks(id, transport.VersionRetransmit),
		KnowsForeign: n.peers.Speaks(id, transport.VersionClusterAdmin),
	}
}

// publishEvent publishes a keyspace event.
func (n *Node) publishEvent(slot object.Slot, channel, message []byte) {
	master := cmp.Or(n.peers.PrimaryOf(n.peers.Ring(), slot, nil), n.peers.Self)
	n.channels.PublishEvent(pubsub.Message{Kind: pubsub.Channel, Channel: channel, Payload: message}, master)
}
