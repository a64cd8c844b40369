// Package pubsub carries published messages to subscribers, whichever node these and the publisher are connected to.
//
// Every node has a table of what its own clients are subscribed to (package interest), and delivers to them. What else happens:
//
//	follow     a node that publishes asks each other node what its clients want (KindFollow), and goes on asking while it publishes. The answer
//	           comes when something has changed, and soon in any case. From the asking on the answer holds for as long as a lease.
//	publish    a message goes to those nodes that want it, and to those of which that is not known (KindPublish). Each says how many
//	           clients it has delivered the message to.
//	subscribe  a client that is the first of its node to subscribe to something has its reply when all nodes that follow know, or their lease has
//	           ended. From then on no message is missed that is published anywhere.
//
// So nodes where nobody publishes are told nothing, a message goes where somebody wants it, and subscribing costs a round trip at most. Followers ask over
// the connection that carries their messages: a node that can publish to another can hear of it, too.
//
// A message is sent once: one whose connection breaks may be lost, and is never delivered twice. Those of one publisher stay in their order, long ones too:
// see outbox.go.
package pubsub
