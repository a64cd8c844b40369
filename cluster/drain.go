package cluster

// draining reports whether commands must wait, because the other nodes have just left: see serial.Consensus.Draining.
// Ask after finding the store standalone, since it may become so at any time.
func (n *Node) draining() bool { return n.consensus.Draining(n.peers.Ring()) }

// afterDrain calls execute on another goroutine once the node has drained, and then done if it has finished.
func (n *Node) afterDrain(execute func() (finished bool), done func()) {
	go func() {
		for n.draining() {
			n.peers.Sleep(n.peers.Settings().HedgeDelay)
		}
		if finished := execute(); finished {
			done()
		}
	}()
}
