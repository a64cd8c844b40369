// Package blocking blocks clients until a key has elements for them, whichever node the write goes through.
//
// Every node runs both sides of a [Service]:
//
//   - The client side (waiter.go, queue.go) keeps a FIFO wait queue per key. The package knows no commands. When
//     prompted, a blocked client attempts to take elements with an ordinary quorum command, and reports the outcome.
//   - The coordinator side (dispatcher.go) knows which nodes have a wait queue for its keys, how long their clients
//     have waited, and how many elements they want. When its store has elements, it offers them, oldest client first.
//
// The life of a client:
//
//	Wait   It joins the queues of its keys and attempts the keys in order. If a key has elements and other
//	       clients are ahead, it lets them attempt first.
//	watch  If it found nothing, the key's coordinator is notified of the queue (KindWatch) and checks the key
//	       again. The notice is repeated every second, in case a message was lost.
//	offer  The coordinator's store has elements, and it offers some (KindOffer). The clients at the head of the
//	       queue attempt to take them. The response carries the result, and the coordinator offers what
//	       remains to the next node.
//	Leave  It times out or disconnects. An attempt in flight is awaited, since it may have taken something.
//
// A queue makes its attempts in batches, one batch at a time. A round is the series of batches from an offer or an
// arrival until nothing more can be taken.
//
// Nothing is taken unless a client is there to receive it: an offer is only a hint that an attempt is worthwhile.
// Messages may therefore be lost, duplicated or delayed, and a key's coordinator may change or exist twice. The worst
// outcome is a wasted attempt, or a wait until the next renewal.
package blocking
