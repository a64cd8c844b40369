package membership

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/memberlist"

	"github.com/kindredkv/kindred/cluster/ring"
)

// delegate implements memberlist's callbacks.
type delegate struct{ m *Membership }

// hello is a node's memberlist metadata: the settings that must match before anything else is accepted from it.
type hello struct {
	Protocol int    `json:"protocol"`
	Replicas uint16 `json:"replicas"`
	Vnodes   uint16 `json:"vnodes"`
	// Cluster is the node's cluster id. It may lag behind the id in the node's other messages.
	Cluster ClusterID `json:"cluster,omitempty"`
	Seeds   seedSet   `json:"seeds,omitempty"`
}

// protocol is the version of the gossip messages.
const protocol = 1

// ErrIncompatible is returned for a node that cannot be a member of this cluster.
var ErrIncompatible = errors.New("incompatible node")

// NodeMeta is this node's hello.
func (d *delegate) NodeMeta(int) []byte {
	m := d.m
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known.hello
}

func (k *known) encodeHello() []byte {
	b, err := json.Marshal(hello{protocol, k.own.Replicas, k.own.Vnodes, k.cluster, k.seeds})
	if err != nil {
		panic("membership: " + err.Error())
	}
	return b
}

// NotifyMerge refuses a join that involves incompatible nodes, or only unrelated ones.
func (d *delegate) NotifyMerge(nodes []*memberlist.Node) error {
	anyRelated := false
	for _, n := range nodes {
		related, err := d.check(n)
		if err != nil {
			return err
		}
		anyRelated = anyRelated || related
	}
	if !anyRelated && len(nodes) > 0 {
		return d.refuseCluster(nodes[0])
	}
	return nil
}

// NotifyAlive refuses alive messages about an incompatible node.
func (d *delegate) NotifyAlive(n *memberlist.Node) error { return d.NotifyMerge([]*memberlist.Node{n}) }

// check returns an error for a node that can never be in this cluster. Otherwise it reports whether the node is in it,
// or seems to be in a related one.
func (d *delegate) check(n *memberlist.Node) (related bool, err error) {
	if _, err := ring.ParseNodeID(n.Name); err != nil {
		return false, d.refuse(n, err.Error())
	}
	d.m.mu.Lock()
	own, cluster, seeds := d.m.known.hello, d.m.known.cluster, d.m.known.seeds
	_, member := d.m.known.records[ring.NodeID(n.Name)]
	d.m.mu.Unlock()
	if bytes.Equal(n.Meta, own) { // fast path: a push/pull calls this for every member
		return true, nil
	}
	var h hello
	if err := json.Unmarshal(n.Meta, &h); err != nil {
		return false, d.refuse(n, err.Error())
	}
	self := &d.m.options.Self
	if h.Protocol != protocol || h.Replicas != self.Replicas || h.Vnodes != self.Vnodes {
		d.m.noteMismatch(ring.NodeID(n.Name))
		return false, d.refuse(n, fmt.Sprintf("it has protocol %d, replicas %d, vnodes %d; here they are %d, %d, %d",
			h.Protocol, h.Replicas, h.Vnodes, protocol, self.Replicas, self.Vnodes))
	}
	if _, ok := cluster.merge(h.Cluster); !ok {
		return false, d.refuseCluster(n)
	}
	return !cluster.differs(h.Cluster) || member || seeds.overlaps(h.Seeds), nil
}

func (d *delegate) refuseCluster(n *memberlist.Node) error {
	d.m.refusals.refused(foreignNode{n.Address(), otherCluster})
	return ErrOtherCluster
}

func (d *delegate) refuse(n *memberlist.Node, why string) error {
	err := fmt.Errorf("%w: %s: %s", ErrIncompatible, n.Name, why)
	d.m.refusals.refused(foreignNode{n.Address(), err.Error()})
	return err
}

// NotifyMsg queues a received broadcast. memberlist may reuse b afterwards.
func (d *delegate) NotifyMsg(b []byte) { d.m.inbox.add(bytes.Clone(b)) }

// GetBroadcasts returns the broadcasts to send.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.m.queue.GetBroadcasts(overhead, limit)
}

// NotifyJoin marks a node as alive.
func (d *delegate) NotifyJoin(n *memberlist.Node) { d.setAlive(n, true) }

// NotifyLeave marks a node as down.
func (d *delegate) NotifyLeave(n *memberlist.Node) { d.setAlive(n, false) }

// NotifyUpdate records a node's new metadata, which says nothing about its liveness.
func (d *delegate) NotifyUpdate(n *memberlist.Node) {
	m, id := d.m, ring.NodeID(n.Name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.alive[id]; ok {
		m.alive[id] = *n
	}
}

// setAlive is called with memberlist's lock held, so calls are serialized.
func (d *delegate) setAlive(n *memberlist.Node, alive bool) {
	m, id := d.m, ring.NodeID(n.Name)
	m.mu.Lock()
	m.settled = false
	if alive {
		m.alive[id] = *n
		m.reached[n.Address()] = true
		if id != m.options.Self.ID && !m.joined {
			m.joined = true
			m.redialNow()
		}
	} else {
		delete(m.alive, id)
	}
	m.mu.Unlock()
	switch {
	case id == m.options.Self.ID:
	case alive:
		m.options.Events.Up(id)
	default:
		m.options.Events.Down(id)
	}
}

// broadcast is a record queued for all members. A newer record of the same node replaces it. A broadcast of the
// cluster id or the databases has no id.
type broadcast struct {
	id      ring.NodeID
	message []byte
}

// Invalidates reports whether b replaces an older broadcast.
func (b *broadcast) Invalidates(o memberlist.Broadcast) bool {
	other, ok := o.(*broadcast)
	return ok && other.id == b.id
}

// Message is the encoded record.
func (b *broadcast) Message() []byte { return b.message }

// Finished is called when the broadcast has been sent often enough.
func (b *broadcast) Finished() {}
