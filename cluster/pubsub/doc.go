// Package pubsub delivers published messages to subscribers on any node. Start with [Service.Publish].
//
// Every node has a table of its own clients' subscriptions (table.go) and delivers to them. Between nodes:
//
//	follow     A node that publishes long-polls each other node for its subscriptions (KindFollow), for as long
//	           as it keeps publishing. The response comes when they change, or after a short time. It is valid
//	           for a lease, counted from the request.
//	publish    A message is sent to the nodes that subscribe to it, and to those whose subscriptions are unknown
//	           (KindSequenced). Each responds with the number of clients it delivered to.
//	subscribe  A node's first subscriber to a topic gets its reply once every follower has acknowledged the
//	           change or lost its lease. From then on it misses no message published on any node.
//
// So nodes that do not publish receive no updates, messages go only where they are wanted, and subscribing costs at
// most a round trip. Followers poll over the connection that carries their messages, so a node that can publish to
// another also learns of its subscriptions.
//
// Messages from one publisher keep their order, including long ones (outbox.go). They are retransmitted after a lost
// connection, and delivered once (window.go), unless the node has restarted or stays disconnected (links.go).
//
// Keyspace events are messages too. event*.go defines their classes, orders them and publishes them.
package pubsub
