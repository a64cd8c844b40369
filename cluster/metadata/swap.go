package metadata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// A swap is a write to one small replicated register, membership.Databases. The claimant coordinates swaps one at a
// time. Nodes may disagree on who the claimant is, so each swap takes two rounds, as in CASPaxos (Rystsov 2018):
//
//	promise  Each node returns its mapping, and promises to accept no lower version than the swap's.
//	accept   Each node adopts the new mapping, unless it has promised a higher version meanwhile.
//
// Both rounds need a majority of the members, so the next swap builds on every acknowledged one, whichever node
// coordinates it. Both also need all connected nodes, so that these agree by the time the client gets its OK. A mapping
// that arrives by gossip is adopted regardless of promises, but does not count as accepted.
//
// Promises are held in memory. Versions are timestamps, and a node promises none from before its start, because it may
// have promised a higher one before the restart.

const (
	msgSwap uint8 = iota // two databases for the claimant to swap; the reply is an outcome
	// a version; the reply is yes or no, the highest promised or known version, and the mapping
	msgPromise
	msgAccept // a mapping; the reply is as for msgPromise
	msgLearn  // a mapping, for a node that may have missed it
	msgRelay  // a mapping, to be sent as msgLearn to all reachable nodes; older nodes refuse it
)

const (
	outcomeDone    uint8 = iota
	outcomeRefused       // nothing was done
	outcomeUnknown
)

const (
	no  uint8 = 0
	yes uint8 = 1
)

// promiseTries is the number of promise rounds before a contended swap gives up.
const promiseTries = 3

// errFewMembers means that the databases were not swapped.
var errFewMembers = fmt.Errorf("%w: an exchange of databases takes most members, and all nodes that are connected",
	coordinator.ErrClusterDown)

// Swap swaps two databases, given by their client-visible numbers. On success all nodes that this one reaches, directly
// or through another, use the new mapping. ErrClusterDown means that nothing was done.
func (e *Swapper) Swap(a, b uint8) error {
	err := e.askClaimant(a, b)
	if err == nil {
		e.spread()
	}
	return err
}

func (e *Swapper) askClaimant(a, b uint8) error {
	id := e.peers.Claimant(e.peers.Ring())
	if id == e.peers.Self {
		return e.coordinate(a, b)
	}
	select {
	case r := <-e.peers.Send(id, peers.KindDatabases, []byte{msgSwap, a, b}, 2*e.peers.Settings().Timeout):
		switch {
		case errors.Is(r.Err, transport.ErrNotSent):
			return errFewMembers
		case r.Err != nil:
			return coordinator.ErrIndeterminate
		case r.Status != coordinator.StatusOK || len(r.Payload) != 1 || r.Payload[0] == outcomeRefused:
			return errFewMembers
		case r.Payload[0] != outcomeDone:
			return coordinator.ErrNoQuorum
		}
		return nil
	case <-e.peers.Context().Done():
		return coordinator.ErrClosed
	}
}

// spread gives the newest mapping to the nodes that the claimant does not reach. They may still serve clients.
func (e *Swapper) spread() {
	p := e.poll(query())
	if p.holders < p.nodes {
		e.poll(appendDatabases([]byte{msgLearn}, p.newest))
		e.poll(appendDatabases([]byte{msgRelay}, p.newest))
	}
}

// query returns a message that only asks for the mapping: no node promises version 0.
func query() []byte { return binary.BigEndian.AppendUint64([]byte{msgPromise}, 0) }

// coordinate runs a swap, after any that this node is already coordinating.
func (e *Swapper) coordinate(a, b uint8) error {
	timeout := time.NewTimer(e.peers.Settings().Timeout / 2)
	defer timeout.Stop()
	select {
	case e.lock <- struct{}{}:
		defer func() { <-e.lock }()
	case <-timeout.C:
		return errFewMembers
	case <-e.peers.Context().Done():
		return coordinator.ErrClosed
	}
	above := e.peers.Members.Databases().Version
	for range promiseTries {
		version := e.peers.NewChangeID()
		if version <= above {
			version = (above>>16+1)<<16 | version&0xffff
		}
		p := e.poll(binary.BigEndian.AppendUint64([]byte{msgPromise}, version))
		if !p.enough {
			return errFewMembers
		}
		if p.refused {
			above = p.above
			continue
		}
		next := membership.Databases{Version: version, Stored: mappingOf(p.newest.Stored).swapped(a, b)}
		p = e.poll(appendDatabases([]byte{msgAccept}, next))
		if !p.enough || p.refused {
			return coordinator.ErrNoQuorum
		}
		return nil
	}
	return errFewMembers
}

// pollResult combines the responses to one round.
type pollResult struct {
	enough  bool // all connected nodes responded, including a majority of the members
	refused bool // by at least one node
	above   uint64
	newest  membership.Databases
	// nodes counts those that are up or may return, and holders those that have responded with newest.
	nodes, holders int
}

// poll runs one round on all reachable nodes. Members with an incomplete store may have lost what they accepted, so
// they do not count toward the majority.
func (e *Swapper) poll(msg []byte) (p pollResult) {
	nodes := e.peers.Ring().Nodes()
	responses := map[ring.NodeID]func() ([]byte, error){e.peers.Self: func() ([]byte, error) { return e.Serve(msg) }}
	for _, node := range nodes {
		if node.ID != e.peers.Self && e.peers.Up(string(node.ID)) {
			replies := e.peers.Send(node.ID, peers.KindDatabases, msg, e.peers.BriefTimeout(node.ID))
			responses[node.ID] = func() ([]byte, error) { return e.peers.AwaitReply(replies) }
		}
	}
	members, votes, unresponsive := 0, 0, false
	for _, node := range nodes {
		isMember := node.State != ring.Joining && !node.Gone()
		if isMember {
			members++
		}
		response := responses[node.ID]
		if response != nil || !node.Gone() {
			p.nodes++
		}
		if response == nil {
			continue
		}
		switch err := p.add(response()); {
		case err != nil:
			unresponsive = unresponsive || node.ID == e.peers.Self || e.peers.Up(string(node.ID))
		case isMember && !e.peers.IsBootstrapping(node.ID):
			votes++
		}
	}
	p.enough = !unresponsive && 2*votes > members
	return p
}

// add adds the response of one node.
func (p *pollResult) add(response []byte, err error) error {
	if err != nil {
		return err
	}
	if len(response) < 9 {
		return coordinator.ErrMalformed
	}
	held, err := decodeDatabases(response[9:])
	if err != nil {
		return err
	}
	p.refused = p.refused || response[0] != yes
	p.above = max(p.above, binary.BigEndian.Uint64(response[1:]))
	if held.Version > p.newest.Version {
		p.newest, p.holders = held, 0
	}
	if held.Version == p.newest.Version {
		p.holders++
	}
	return nil
}

// WaitsForDisks reports whether the response to a message follows a sync, so that its call must not time out.
func WaitsForDisks(payload []byte) bool { return len(payload) > 0 && payload[0] != msgPromise }

// Serve handles peers.KindDatabases.
func (e *Swapper) Serve(payload []byte) ([]byte, error) {
	if !e.peers.Started() {
		return nil, peers.ErrNotYet
	}
	if len(payload) == 0 {
		return nil, coordinator.ErrMalformed
	}
	msg, rest := payload[0], payload[1:]
	switch {
	case msg == msgSwap && len(rest) == 2:
		err := e.coordinate(rest[0], rest[1])
		switch {
		case err == nil:
			return []byte{outcomeDone}, nil
		case errors.Is(err, coordinator.ErrClusterDown):
			return []byte{outcomeRefused}, nil
		}
		return []byte{outcomeUnknown}, nil
	case msg == msgPromise && len(rest) == 8:
		return e.promise(binary.BigEndian.Uint64(rest)), nil
	case msg == msgAccept, msg == msgLearn, msg == msgRelay:
		d, err := decodeDatabases(rest)
		if err != nil {
			return nil, err
		}
		if msg == msgAccept {
			return e.accept(d), nil
		}
		e.peers.Members.TakeDatabases(d)
		if msg == msgRelay {
			e.poll(appendDatabases([]byte{msgLearn}, d))
		}
		return nil, nil
	}
	return nil, coordinator.ErrMalformed
}

// promise handles msgPromise.
func (e *Swapper) promise(version uint64) []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	held := e.peers.Members.Databases()
	above := max(e.promised, held.Version, uint64(e.peers.StartTime.UnixMilli())<<16)
	if version <= above {
		return appendDatabases(binary.BigEndian.AppendUint64([]byte{no}, above), held)
	}
	e.promised = version
	return appendDatabases(binary.BigEndian.AppendUint64([]byte{yes}, version), held)
}

// accept handles msgAccept. An accepted mapping is saved and in effect when it returns.
func (e *Swapper) accept(d membership.Databases) []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	response := no
	if e.promised == d.Version {
		e.accepted.Store(d.Version)
		e.peers.Members.TakeDatabases(d)
		if e.peers.Members.Databases().Version == d.Version {
			response = yes
		}
	}
	return appendDatabases(binary.BigEndian.AppendUint64([]byte{response}, e.promised), e.peers.Members.Databases())
}

// Learn takes the mapping of a node before commands can use a new connection to it. They would otherwise have a quorum
// again, but still miss a swap.
func (e *Swapper) Learn(version uint8, call func(kind uint8, payload []byte) transport.Reply) {
	if version < transport.Version20 || !e.peers.Started() {
		return
	}
	var p pollResult
	r := call(peers.KindDatabases, query())
	if r.Status == coordinator.StatusOK && p.add(r.Payload, r.Err) == nil && p.newest.Version > 0 {
		e.peers.Members.TakeDatabases(p.newest)
	}
}

// Announce sends the mapping to a node that has just connected, unless no databases were ever swapped.
func (e *Swapper) Announce(id ring.NodeID) {
	if !e.peers.Started() {
		return
	}
	if d := e.peers.Members.Databases(); d.Version > 0 {
		e.peers.Call(string(id), peers.KindDatabases, appendDatabases([]byte{msgLearn}, d), 0, func(transport.Reply) {})
	}
}

// A mapping is encoded as its version followed by Stored, up to the end of the message.
func appendDatabases(b []byte, d membership.Databases) []byte {
	return append(binary.BigEndian.AppendUint64(b, d.Version), d.Stored...)
}

func decodeDatabases(b []byte) (d membership.Databases, err error) {
	if len(b) < 8 {
		return d, coordinator.ErrMalformed
	}
	d = membership.Databases{Version: binary.BigEndian.Uint64(b), Stored: bytes.Clone(b[8:])}
	return d, d.Validate()
}
